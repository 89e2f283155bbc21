#include "core/registry/context.h"

struct slice registry_context_of(struct slice subject)
{
    if (!registry_is_qualified(subject))
        return REGISTRY_DEFAULT_CONTEXT;
    const uint8_t *colon = memchr(subject.data + 1, ':', subject.length - 1);
    return colon == NULL ? subject : slice_of(subject.data, (size_t)(colon + 1 - subject.data));
}

struct slice registry_local_name(struct slice subject)
{
    size_t length = registry_context_of(subject).length;
    return length == 0 ? subject : slice_of(subject.data + length, subject.length - length);
}

static struct slice context_join(struct slice first, struct slice second, struct arena *arena)
{
    uint8_t *to = arena_reserve(arena, first.length + second.length);
    if (to == NULL)
        return first;
    memcpy(to, first.data, first.length);
    memcpy(to + first.length, second.data, second.length);
    return slice_of(to, first.length + second.length);
}

struct slice registry_qualify(struct slice context, struct slice subject, struct arena *arena)
{
    if (!registry_is_qualified(subject))
        return context.length == 0 || slice_is_null(subject) ? subject : context_join(context, subject, arena);
    while (slice_starts_with(subject, SLICE_LITERAL(":.:")) || slice_equal_string(subject, ":."))
        subject = registry_local_name(subject);
    struct slice own = registry_context_of(subject);
    return own.length == 0 || own.data[own.length - 1] == ':' ? subject : context_join(own, SLICE_LITERAL(":"), arena);
}

struct slice registry_context_name(struct slice context)
{
    return context.length == 0 ? SLICE_LITERAL(".") : slice_of(context.data + 1, context.length - 2);
}
