/* tests/cluster/tools/produce_keys.py compares the hashes with librdkafka. It cannot show that a key is spread. */
#include "net/client/produce/partitioner.h"
#include "tests/support/test.h"

static int32_t choose(const char *name, const char *key)
{
    return partitioner_choose(partitioner_find(name), slice_from_string(key), 1000);
}

static void only_the_random_partitioners_spread_null_keys(void **state)
{
    assert_int_equal(choose("murmur2_random", NULL), PARTITIONER_ANY);
    assert_int_equal(choose("consistent_random", NULL), PARTITIONER_ANY);
    assert_int_equal(choose("fnv1a_random", NULL), PARTITIONER_ANY);
    assert_int_equal(choose("murmur2", NULL), choose("murmur2_random", ""));
    assert_int_equal(choose("fnv1a", NULL), choose("fnv1a_random", ""));
    assert_int_equal(choose("consistent", NULL), 0);
}

static void consistent_random_also_spreads_empty_keys(void **state)
{
    assert_int_equal(choose("consistent_random", ""), PARTITIONER_ANY);
    assert_int_equal(choose("consistent", ""), 0);
    assert_int_equal(choose("consistent_random", "123456789"), UINT32_C(0xcbf43926) % 1000);
}

static void random_spreads_every_key(void **state)
{
    assert_int_equal(choose("random", "key"), PARTITIONER_ANY);
    assert_int_equal(choose("random", NULL), PARTITIONER_ANY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_random_partitioners_spread_null_keys),
        cmocka_unit_test(consistent_random_also_spreads_empty_keys),
        cmocka_unit_test(random_spreads_every_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
