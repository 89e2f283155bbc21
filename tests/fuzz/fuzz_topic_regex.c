/* Arbitrary bytes as a subscription's regular expression: it compiles exactly when the check accepts it, and a match
 * stays within its bound of steps. */
#include "core/group/consumer/topic_regex.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mem mem = fuzz_mem((size_t)64 << 20);
    struct slice name = SLICE_LITERAL("aab.Orders_eu-1");
    struct arena arena;
    int64_t step_count = 0;
    arena_init(&arena, &mem, mem.limit);
    struct topic_regex *regex = topic_regex_compile(slice_of(data, size), &arena);
    ASSERT((regex != NULL) == (topic_regex_check(slice_of(data, size)) == NULL));
    if (regex != NULL)
        topic_regex_matches(regex, name, &step_count);
    ASSERT(step_count <= (int64_t)(name.length + 1) * TOPIC_REGEX_INSTRUCTIONS_MAX);
    arena_fini(&arena);
    return 0;
}
