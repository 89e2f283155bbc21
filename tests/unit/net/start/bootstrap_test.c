/* Goal: the same list of hosts on every machine makes nodes that fit together, and a list that cannot be meant starts
 * nothing. Method: addresses of this machine; the settings that follow. */
#include "net/start/bootstrap/bootstrap.h"
#include "tests/unit/io/reactor/scratch.h"
#include "tests/unit/io/reactor/turning.h"

struct fixture {
    struct machine *machine;
    struct io *io;
    struct arena arena;
    struct config_settings settings;
    struct config_problems problems;
    struct bootstrap bootstrap;
};

static void settle(struct fixture *f, const char *hosts, const char *text)
{
    *f = (struct fixture){.machine = turning_open(), .bootstrap.cluster = hosts};
    f->io = machine_io(f->machine, 0);
    arena_init(&f->arena, io_mem(f->io), 1 << 20);
    if (strstr(text, "log.dirs=") == NULL) /* the default one has a node id once README's broker has run here */
        text = arena_printf(&f->arena, "log.dirs=build/there-is-no-such-directory\n%s", text);
    assert_int_equal(config_parse_properties(slice_from_string(text), &f->arena, &f->settings, &f->problems), ERR_OK);
    assert_int_equal(bootstrap_resolve(&f->bootstrap, f->io, &f->arena, &f->settings, &f->problems), ERR_OK);
}

static void end(struct fixture *f)
{
    arena_fini(&f->arena);
    machine_close(f->machine);
}

static void each_host_gets_the_number_of_its_place(void **state)
{
    struct fixture first, second;
    static const char hosts[] = "127.0.0.1,127.0.0.2:9192,kafka3";
    settle(&first, hosts, "node.id=1\n");
    settle(&second, hosts, "node.id=2\nmin.insync.replicas=1\n");
    assert_int_equal(first.problems.count + second.problems.count, 0);
    static const char voters[] = "1@127.0.0.1:9093,2@127.0.0.2:9193,3@kafka3:9093";
    assert_string_equal(config_setting(&first.settings, "controller.quorum.voters"), voters);
    assert_string_equal(config_setting(&second.settings, "controller.quorum.voters"), voters);
    assert_string_equal(first.bootstrap.cluster_id, second.bootstrap.cluster_id);
    assert_string_equal(config_setting(&second.settings, "listeners"),
                        "PLAINTEXT://127.0.0.2:9192,CONTROLLER://127.0.0.2:9193");
    assert_string_equal(config_setting(&first.settings, "min.insync.replicas"), "2");
    assert_string_equal(config_setting(&second.settings, "min.insync.replicas"), "1"); /* somebody has chosen it */
    const struct broker_config *config;
    struct config_layers layers = {.node = &first.settings};
    assert_int_equal(config_load(&layers, &first.arena, &first.problems, &config), ERR_OK);
    assert_true(config->is_broker && config->is_controller && config->names_others);
    end(&first);
    end(&second);
}

static void this_machine_finds_itself_in_the_list(void **state)
{
    struct fixture f;
    settle(&f, "198.51.100.1,127.0.0.1,198.51.100.3", "");
    assert_int_equal(f.problems.count, 0);
    assert_string_equal(config_setting(&f.settings, "node.id"), "2");
    end(&f);
}

static void a_list_that_cannot_be_meant_starts_nothing(void **state)
{
    static const struct {
        const char *hosts, *text, *problem;
    } cases[] = {
        {"198.51.100.1,198.51.100.2,198.51.100.3", "", "none of them is this machine"},
        {"127.0.0.1,127.0.0.2", "", "2 of them are this machine"},
        {"127.0.0.1,127.0.0.2", "node.id=3", "the position in the list"},
        {"127.0.0.1,,127.0.0.2", "node.id=1", "with commas between them"},
        {"127.0.0.1:no", "", "with commas between them"},
        {"127.0.0.1:65535", "", "with commas between them"},
        {"a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a", "node.id=1", "at most 16"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct fixture f;
        settle(&f, cases[i].hosts, cases[i].text);
        if (f.problems.error_count != 1 || strstr(f.problems.items[0].text, cases[i].problem) == NULL)
            fail_msg("%s: %s", cases[i].hosts, f.problems.count == 0 ? "no problem" : f.problems.items[0].text);
        end(&f);
    }
}

static void directories_of_a_new_node_are_formatted_once(void **state)
{
    struct fixture f;
    struct scratch scratch;
    const struct broker_config *config;
    char text[FS_PATH_MAX + 100], path[FS_PATH_MAX], again[64];
    scratch_open(&scratch);
    snprintf(text, sizeof text, "node.id=1\nlog.dirs=%s/a,%s/b\n", scratch.path, scratch.path);
    settle(&f, "127.0.0.1,127.0.0.2,127.0.0.3", text);
    struct config_layers layers = {.node = &f.settings};
    assert_int_equal(config_load(&layers, &f.arena, &f.problems, &config), ERR_OK);
    assert_true(bootstrap_format(&f.bootstrap, f.io, &f.arena, config));
    scratch_file(&scratch, "b/meta.properties", path);
    void *first, *second;
    size_t length, length_again;
    assert_int_equal(fs_read_file(io_fs(f.io), io_mem(f.io), path, 4096, &first, &length), ERR_OK);
    assert_non_null(strstr(first, f.bootstrap.cluster_id));
    snprintf(again, sizeof again, "another");
    f.bootstrap.cluster_id = again; /* the list has changed since: a node that has data keeps its id */
    f.bootstrap.is_new = false;
    assert_true(bootstrap_format(&f.bootstrap, f.io, &f.arena, config));
    assert_int_equal(fs_read_file(io_fs(f.io), io_mem(f.io), path, 4096, &second, &length_again), ERR_OK);
    assert_string_equal(first, second);
    mem_free(io_mem(f.io), first, length + 1);
    mem_free(io_mem(f.io), second, length_again + 1);
    bootstrap_confirm(f.io, config);
    f.bootstrap.is_new = false; /* as after `ringmain format`: empty, but the id is final */
    assert_int_equal(bootstrap_resolve(&f.bootstrap, f.io, &f.arena, &f.settings, &f.problems), ERR_OK);
    assert_false(f.bootstrap.is_new);
    for (int i = 0; i < 2; i++) {
        static const char *const files[] = {"meta.properties", "bootstrap.checkpoint"};
        for (size_t k = 0; k < COUNT_OF(files); k++) {
            snprintf(path, sizeof path, "%s/%c/%s", scratch.path, 'a' + i, files[k]);
            assert_int_equal(fs_unlink(io_fs(f.io), path), ERR_OK);
        }
        snprintf(path, sizeof path, "%s/%c", scratch.path, 'a' + i);
        assert_int_equal(fs_remove_directory(io_fs(f.io), path), ERR_OK);
    }
    assert_int_equal(rmdir(scratch.path), 0);
    end(&f);
}

static void a_node_of_several_that_nobody_has_formatted_does_not_start(void **state)
{
    struct fixture f;
    const struct broker_config *config;
    struct bootstrap nothing = {0};
    settle(&f, "127.0.0.1,127.0.0.2,127.0.0.3", "node.id=1\nlog.dirs=build/there-is-no-such-directory\n");
    struct config_layers layers = {.node = &f.settings};
    assert_int_equal(config_load(&layers, &f.arena, &f.problems, &config), ERR_OK);
    assert_false(bootstrap_format(&nothing, f.io, &f.arena, config));
    struct config_settings alone = {0};
    assert_int_equal(config_add_override("log.dirs=build/nor-this-one", &f.arena, &alone, &f.problems), ERR_OK);
    layers.node = &alone;
    assert_int_equal(config_load(&layers, &f.arena, &f.problems, &config), ERR_OK);
    assert_true(bootstrap_format(&nothing, f.io, &f.arena, config)); /* a cluster of one makes its id */
    end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_host_gets_the_number_of_its_place),
        cmocka_unit_test(this_machine_finds_itself_in_the_list),
        cmocka_unit_test(a_list_that_cannot_be_meant_starts_nothing),
        cmocka_unit_test(a_node_of_several_that_nobody_has_formatted_does_not_start),
        cmocka_unit_test(directories_of_a_new_node_are_formatted_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
