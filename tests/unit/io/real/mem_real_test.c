/* Goal: the pages of a burst go back to the machine at once, and freed blocks are reused safely.
 * Method: blocks are filled and freed, and mincore(2) says which of them are still resident. */
#include "io/real/mem_real.h"

#include "io/base/prng.h"
#include "tests/support/test.h"

#include <malloc.h>
#include <sys/mman.h>

enum { BLOCK_BYTES = 1 << 20, BURST_COUNT = 32, UNUSED_COUNT = 4 };

#ifdef RINGMAIN_SANITIZER /* which has no jemalloc, and keeps freed blocks to watch them */
enum { RESIDENT_MAX = BURST_COUNT };
#else
enum { RESIDENT_MAX = UNUSED_COUNT };
#endif

static int count_resident_after_burst(struct mem *mem)
{
    void *blocks[BURST_COUNT];
    int resident_count = 0;
    for (int i = 0; i < BURST_COUNT; i++) {
        blocks[i] = mem_alloc_pages(mem, BLOCK_BYTES);
        assert_non_null(blocks[i]);
        memset(blocks[i], 1, BLOCK_BYTES);
    }
    for (int i = 0; i < BURST_COUNT; i++)
        mem_free(mem, blocks[i], BLOCK_BYTES);
    for (int i = 0; i < BURST_COUNT; i++) {
        unsigned char state = 0;
        resident_count += mincore(blocks[i], 1, &state) == 0 && (state & 1) != 0;
    }
    return resident_count;
}

static void freed_pages_beyond_the_limit_are_not_resident(void **state)
{
    struct mem *mem = mem_real_open(SIZE_MAX);
    assert_non_null(mem);
    mem_real_limit_unused(mem, UNUSED_COUNT * BLOCK_BYTES);
    assert_in_range(count_resident_after_burst(mem), 0, RESIDENT_MAX);
    mem_real_close(mem);
}

static void reused_blocks_have_their_size_and_alignment_and_do_not_overlap(void **state)
{
    enum { BLOCKS = 16, PAGE_BYTES = 4096 };
    struct mem *mem = mem_real_open((size_t)1 << 30);
    uint8_t *blocks[BLOCKS] = {0};
    size_t sizes[BLOCKS] = {0};
    struct prng prng;
    prng_seed(&prng, 1);
    for (int round = 0; round < 20000; round++) {
        size_t i = prng_below(&prng, BLOCKS);
        bool wants_pages = round % 5 == 0;
        if (blocks[i] != NULL)
            assert_true(blocks[i][0] == i && blocks[i][sizes[i] - 1] == i);
        mem_free(mem, blocks[i], sizes[i]);
        size_t boundary = (4 + prng_below(&prng, 4)) << (7 + prng_below(&prng, 8));
        sizes[i] = wants_pages ? (1 + i) * PAGE_BYTES : boundary - 1 + prng_below(&prng, 3);
        blocks[i] = wants_pages ? mem_alloc_pages(mem, sizes[i]) : mem_alloc(mem, sizes[i]);
        assert_true(malloc_usable_size(blocks[i]) >= sizes[i]);
        assert_true(!wants_pages || (uintptr_t)blocks[i] % PAGE_BYTES == 0);
        blocks[i][0] = blocks[i][sizes[i] - 1] = (uint8_t)i;
        if (round % 1000 == 0)
            mem_real_trim(mem);
    }
    for (int i = 0; i < BLOCKS; i++)
        mem_free(mem, blocks[i], sizes[i]);
    mem_real_close(mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(freed_pages_beyond_the_limit_are_not_resident),
        cmocka_unit_test(reused_blocks_have_their_size_and_alignment_and_do_not_overlap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
