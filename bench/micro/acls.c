/* What the authorizer costs a Produce or Fetch request for one topic, with so many ACLs, and what adding one costs. */
#include "bench/micro/micro.h"

#include "core/meta/builder.h"
#include "io/real/mem_real.h"
#include "net/broker/authorizer.h"
#include "net/broker/shard.h"

#include <stdlib.h>

enum { ACLS_ASKED = 64, ACLS_USERS = 500 };

struct acls_state {
    struct mem *mem;
    struct arena arena;
    struct config_settings settings;
    struct shard shard;
    struct request_session sessions[ACLS_ASKED];
    struct slice topics[ACLS_ASKED];
    int8_t pattern;
};

static struct slice acls_topic(struct acls_state *state, int64_t number, const char *suffix)
{
    return slice_from_string(arena_printf(&state->arena, "payments.team-%lld.%s", (long long)number, suffix));
}

static const struct image *acls_add(struct acls_state *state, int64_t first, int64_t count)
{
    struct image_builder builder;
    struct image *next;
    image_builder_init(&builder, state->mem, state->shard.image);
    for (int64_t i = first; i < first + count; i++) {
        struct meta_record record;
        meta_record_init(&record, META_ACL);
        record.acl = (struct access_control_entry_record){
            .id = uuid_from_random(hash_u64((uint64_t)i, 1), hash_u64((uint64_t)i, 2)),
            .resource_type = ACL_TOPIC,
            .resource_name = acls_topic(state, i, state->pattern == ACL_LITERAL ? "orders" : ""),
            .pattern_type = state->pattern,
            .principal = slice_from_string(arena_printf(&state->arena, "User:service-%d", (int)(i % ACLS_USERS))),
            .host = SLICE_LITERAL("*"),
            .operation = ACL_WRITE,
            .permission_type = ACL_ALLOW};
        ASSERT(image_builder_apply(&builder, &record) == ERR_OK);
    }
    ASSERT(image_builder_finish(&builder, builder.offset, 1, &next) == ERR_OK);
    image_builder_fini(&builder);
    return next;
}

static void *acls_setup(int64_t count, int8_t pattern)
{
    static const char *const keys[] = {"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                       "super.users=User:admin;User:node"};
    struct acls_state *state = calloc(1, sizeof *state);
    struct config_problems problems = {0};
    struct image *empty;
    ASSERT(state != NULL);
    state->mem = mem_real_open((size_t)1 << 30);
    state->pattern = pattern;
    arena_init(&state->arena, state->mem, (size_t)1 << 29);
    for (size_t i = 0; i < COUNT_OF(keys); i++)
        ASSERT(config_add_override(keys[i], &state->arena, &state->settings, &problems) == ERR_OK);
    ASSERT(image_first(state->mem, &(struct image_node){.node_id = 1, .settings = &state->settings}, &empty) == ERR_OK);
    state->shard.image = empty;
    state->shard.image = acls_add(state, 0, count);
    image_release(state->mem, empty);
    for (int i = 0; i < ACLS_ASKED; i++) {
        int64_t number = (int64_t)(hash_u64((uint64_t)i, 3) % (uint64_t)count);
        state->topics[i] = acls_topic(state, number, "orders");
        state->sessions[i].principal.type = SLICE_LITERAL("User");
        state->sessions[i].principal.name =
            slice_from_string(arena_printf(&state->arena, "service-%d", (int)(number % ACLS_USERS)));
    }
    return state;
}

static void *acls_setup_literal(int64_t count)
{
    return acls_setup(count, ACL_LITERAL);
}

static void *acls_setup_prefixed(int64_t count)
{
    return acls_setup(count, ACL_PREFIXED);
}

static void acls_decide(void *context, uint64_t rounds)
{
    struct acls_state *state = context;
    struct request request = {.shard = &state->shard};
    while (rounds-- > 0) {
        request.session = &state->sessions[rounds % ACLS_ASKED];
        ASSERT(authorizer_allows(
            &request, &(struct acl_action){ACL_TOPIC, ACL_WRITE, state->topics[rounds % ACLS_ASKED], false}));
    }
}

static void acls_change(void *context, uint64_t rounds)
{
    struct acls_state *state = context;
    while (rounds-- > 0)
        image_release(state->mem, acls_add(state, INT32_MAX, 1));
}

static void acls_teardown(void *context)
{
    struct acls_state *state = context;
    image_release(state->mem, state->shard.image);
    arena_fini(&state->arena);
    mem_real_close(state->mem);
    free(state);
}

static const int64_t counts[] = {10, 10000, 0};
static const struct micro literal = {"acls/literal", counts,        acls_setup_literal,
                                     acls_decide,    acls_teardown, MICRO_ROUNDS};
static const struct micro prefixed = {"acls/prefixed", counts,        acls_setup_prefixed,
                                      acls_decide,     acls_teardown, MICRO_ROUNDS};
static const struct micro change = {"acls/add_one", counts,        acls_setup_literal,
                                    acls_change,    acls_teardown, MICRO_ROUNDS};
const struct micro *const acl_micros[] = {&literal, &prefixed, &change, NULL};
