/* Goal: topics can be created and deleted safely on the file systems of containers, which may ignore case or refuse to
 * rename a directory. Method: a simulated disk, of which one call is replaced. */
#include "core/dirs/log_dirs.h"
#include "core/log/log.h"
#include "io/reactor/backend.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"

#include <ctype.h>
#include <stdio.h>

static const struct uuid first_id = {{1}}, second_id = {{2}};
static const uint64_t random_bits[2] = {1, 2};
static const struct fs_backend *exact_backend;
static struct fs_backend backend;
static struct sim *sim;
static struct fs *fs;

static enum err info_ignoring_case(struct fs *of, const char *path, struct fs_info *info)
{
    char lower[FS_PATH_MAX] = "";
    for (size_t i = 0; path[i] != '\0'; i++)
        lower[i] = (char)tolower((uint8_t)path[i]);
    return exact_backend->info(of, lower, info);
}

static enum err rename_only_files(struct fs *of, const char *from, const char *to)
{
    struct fs_info info;
    bool is_directory = exact_backend->info(of, from, &info) == ERR_OK && info.is_directory;
    return is_directory ? ERR_UNSUPPORTED : exact_backend->rename(of, from, to);
}

static int open_disk(void **state)
{
    sim = sim_open(&(struct sim_options){.seed = 1});
    fs = sim_disk_fs(sim_node_disk(sim_node_open(sim, &(struct sim_node_options){0})));
    exact_backend = fs->backend;
    backend = *exact_backend;
    fs->backend = &backend;
    assert_int_equal(log_prepare(fs, "/data/orders-0", first_id, true), ERR_OK);
    return 0;
}

static int close_disk(void **state)
{
    fs->backend = exact_backend;
    sim_close(sim);
    return 0;
}

static void a_directory_with_another_case_is_neither_taken_nor_renamed(void **state)
{
    char stray[FS_PATH_MAX];
    backend.info = info_ignoring_case;
    assert_int_equal(log_prepare(fs, "/data/Orders-0", second_id, true), ERR_EXISTS);
    assert_int_equal(log_dirs_put_aside(fs, "/data/Orders-0", random_bits, stray), ERR_EXISTS);
    assert_int_equal(log_prepare(fs, "/data/orders-0", first_id, true), ERR_OK);
    assert_int_equal(log_dirs_put_aside(fs, "/data/orders-0", random_bits, stray), ERR_OK);
}

static void both_topics_get_a_directory_where_case_matters(void **state)
{
    char stray[FS_PATH_MAX];
    assert_int_equal(log_dirs_put_aside(fs, "/data/ORDERS-0", random_bits, stray), ERR_OK);
    assert_int_equal(log_prepare(fs, "/data/ORDERS-0", second_id, true), ERR_OK);
    assert_int_equal(log_dirs_put_aside(fs, "/data/ORDERS-0", random_bits, stray), ERR_OK);
    assert_int_equal(fs_info(fs, "/data/orders-0", &(struct fs_info){0}), ERR_OK);
}

static void a_nested_log_directory_is_neither_taken_nor_renamed(void **state)
{
    char stray[FS_PATH_MAX];
    assert_int_equal(fs_make_directories(fs, "/data/disk-1"), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/data/disk-1/meta.properties", "", 0), ERR_OK);
    assert_int_equal(log_prepare(fs, "/data/disk-1", second_id, true), ERR_EXISTS);
    assert_int_equal(log_dirs_put_aside(fs, "/data/disk-1", random_bits, stray), ERR_EXISTS);
}

static void a_directory_that_cannot_be_renamed_is_moved_file_by_file(void **state)
{
    char retired[FS_PATH_MAX], segment[FS_PATH_MAX + 32];
    backend.rename = rename_only_files;
    assert_int_equal(log_dirs_retire(fs, "/data/orders-0", random_bits, retired), ERR_OK);
    assert_int_equal(fs_info(fs, "/data/orders-0", &(struct fs_info){0}), ERR_NOT_FOUND);
    snprintf(segment, sizeof segment, "%s/00000000000000000000.log", retired);
    assert_int_equal(fs_info(fs, segment, &(struct fs_info){0}), ERR_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_directory_with_another_case_is_neither_taken_nor_renamed, open_disk,
                                        close_disk),
        cmocka_unit_test_setup_teardown(both_topics_get_a_directory_where_case_matters, open_disk, close_disk),
        cmocka_unit_test_setup_teardown(a_directory_that_cannot_be_renamed_is_moved_file_by_file, open_disk,
                                        close_disk),
        cmocka_unit_test_setup_teardown(a_nested_log_directory_is_neither_taken_nor_renamed, open_disk, close_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
