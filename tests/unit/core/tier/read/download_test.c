/* The broker downloads every index and producer snapshot that it can have uploaded. */
#include "core/tier/read/internal.h"
#include "tests/support/test.h"

enum { LARGE_BYTES = 100 << 20 };

static bool is_downloaded(int kind, int32_t segment_bytes)
{
    struct remote_segment segment = {.extent.size_bytes = segment_bytes};
    struct remote_item manifest = {.state = REMOTE_READY};
    struct remote_item item = {.kind = kind, .segment = &segment, .manifest_item = &manifest};
    manifest.manifest.parsed.indexes[kind].length = LARGE_BYTES;
    return remote_download_plan(&item) > LARGE_BYTES;
}

static void only_an_index_that_is_larger_than_its_segment_is_refused(void **state)
{
    assert_true(is_downloaded(MANIFEST_PRODUCER_SNAPSHOT, 1 << 20));
    assert_true(is_downloaded(MANIFEST_TXN_INDEX, 1 << 30));
    assert_true(is_downloaded(MANIFEST_OFFSET_INDEX, 1 << 30));
    assert_false(is_downloaded(MANIFEST_OFFSET_INDEX, 1 << 20));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_an_index_that_is_larger_than_its_segment_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
