/* Goal:   of two copies of a partition, a start uses the one that a move has made last.
 * Method: the marks of two moves on a simulated disk, with several draws of what a power cut leaves. */
#include "core/dirs/log_dirs_internal.h"
#include "io/base/prng.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"

enum { DRAWS = 20 };

static void a_removed_mark_does_not_return_after_the_clock_has_gone_back(void **state)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 1});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    struct fs *fs = sim_disk_fs(sim_node_disk(node));
    struct sim_disk *left[DRAWS];
    struct prng chance;
    prng_seed(&chance, 1);
    assert_int_equal(fs_make_directories(fs, "/first"), ERR_OK);
    assert_int_equal(fs_make_directories(fs, "/second"), ERR_OK);
    assert_int_equal(log_dirs_mark_newest(fs, "/first", NULL, 2000), ERR_OK);
    log_dirs_unmark_newest(fs, "/first");
    assert_int_equal(log_dirs_mark_newest(fs, "/second", "/first", 1000), ERR_OK);
    for (int i = 0; i < DRAWS; i++)
        left[i] = sim_disk_after_cut(sim_node_disk(node), &chance);
    for (int i = 0; i < DRAWS; i++) {
        sim_node_set_disk(node, left[i]);
        assert_int_equal(log_dirs_compare_newest(sim_disk_fs(left[i]), "/second", "/first"), 1);
    }
    sim_close(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_removed_mark_does_not_return_after_the_clock_has_gone_back)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
