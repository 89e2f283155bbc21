/* Any bytes as a response of S3 or of a source of credentials. */
#include "core/tier/s3/documents.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mem mem = fuzz_mem((size_t)1 << 26);
    struct slice input = slice_of(data, size);
    struct arena arena;
    struct s3_page page;
    struct s3_error error;
    struct s3_keys keys;
    arena_init(&arena, &mem, (size_t)1 << 24);
    if (s3_parse_page(input, &arena, &page) == ERR_OK)
        for (int i = 0; i < page.count; i++)
            ASSERT(strlen(page.entries[i].key) < S3_KEY_SIZE && page.entries[i].size_bytes >= 0);
    s3_parse_error(input, &error);
    ASSERT(strpbrk(error.message, "\r\n\"") == NULL);
    if (s3_parse_role_keys(input, &keys) || s3_parse_metadata_keys(input, &keys) ||
        s3_parse_profile_keys(input, "default", &keys) || s3_parse_property_keys(input, &keys))
        ASSERT(strpbrk(keys.id, "\r\n") == NULL && strpbrk(keys.token, "\r\n") == NULL);
    arena_fini(&arena);
    ASSERT(mem.used == 0);
    return 0;
}
