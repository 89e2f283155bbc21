/* Goal: the options of `ringmain acl` select the ACLs that they select in kafka-acls. */
#include "net/tools/cli/security/acl_selection.h"
#include "tests/support/test.h"

static void white_space_around_a_name_is_ignored(void **state)
{
    const struct acl_selection selection = {.subcommand = ACL_SUBCOMMAND_ADD,
                                            .principals[ACL_DENY] = {{" User:bob\r"}, 1},
                                            .names[ACL_GROUP] = {{"billing "}, 1},
                                            .subjects = {{"pay-value\r"}, 1},
                                            .operations = {{"All"}, 1}};
    struct acl_bindings acls;
    struct arena arena;
    arena_init(&arena, test_mem(), 16 << 20);
    assert_true(acl_selection_expand(&selection, &arena, &acls));
    assert_int_equal(acls.count, 2);
    assert_true(slice_equal_string(acls.items[0].principal, "User:bob"));
    assert_true(slice_equal_string(acls.items[0].name, "_schemas:pay-value"));
    assert_true(slice_equal_string(acls.items[1].name, "billing"));
    arena_fini(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(white_space_around_a_name_is_ignored)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
