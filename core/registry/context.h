/* core/registry/context.h -- the names of Confluent's schema contexts.
 *
 * The subject ":.staging:orders" is "orders" in the context ":.staging:". The default context is the empty text, which
 * requests and records may spell ":.:". A context's own settings are those of the subject that has only its name.
 *
 * Pure; any thread. Memory: a result points into an argument or into the arena, whose `failed` the caller checks.
 * Source: QualifiedSubject of Confluent's Java client.
 */
#ifndef RINGMAIN_CORE_REGISTRY_CONTEXT_H
#define RINGMAIN_CORE_REGISTRY_CONTEXT_H

#include "io/base/arena.h"
#include "io/base/prefix.h"

#define REGISTRY_DEFAULT_CONTEXT SLICE_LITERAL("")
/* It has no subjects. Its settings apply where a context has none. */
#define REGISTRY_GLOBAL_CONTEXT SLICE_LITERAL(":.__GLOBAL:")
/* A query parameter of a fetch by id: the subject that a record probably has. Unlike with `subject`, the default
 * context is not preferred, so the request fails if the id may name several schemas. Other registries ignore it. */
#define REGISTRY_RECORD_SUBJECT "ringmainSubject"

static inline bool registry_is_qualified(struct slice subject)
{
    return slice_starts_with(subject, SLICE_LITERAL(":."));
}

/* The two parts of a subject. */
struct slice registry_context_of(struct slice subject);
struct slice registry_local_name(struct slice subject);
/* The one spelling of a subject that a store has. If it names no context, it is in the given one. Null stays null. */
struct slice registry_qualify(struct slice context, struct slice subject, struct arena *arena);
/* "." or ".staging", as lists and messages have it. */
struct slice registry_context_name(struct slice context);

#endif
