/* Which brokers of a cluster may use a prefix, and which may claim it first. */
#include "replication/tier/bucket/internal.h"

#include "tests/support/test.h"

enum { BROKERS_MAX = 5 };

/* Each broker is three characters: its bucket, prefix and endpoint, or "---" if it registers none. The result has one
 * for each: c may claim, w waits for a claim, m is in the minority. */
static void expect_verdicts(const char *cluster, const char *verdicts)
{
    struct image_broker brokers[BROKERS_MAX];
    struct image_supported_feature features[BROKERS_MAX];
    char names[BROKERS_MAX][BUCKET_LOCATION_SIZE], found[BROKERS_MAX + 1] = "";
    struct image image = {.brokers = brokers, .broker_count = (int32_t)strlen(verdicts)};
    for (size_t i = 0; verdicts[i] != '\0'; i++) {
        const char *of = cluster + 4 * i, bucket[] = {of[0], '\0'}, prefix[] = {of[1], '\0'},
                   endpoint[] = {of[2], '\0'};
        bucket_location_format(&(struct s3_settings){.bucket = bucket, .prefix = prefix, .endpoint = endpoint},
                               names[i]);
        features[i] = (struct image_supported_feature){.name = names[i]};
        brokers[i] = (struct image_broker){.id = (int32_t)i, .features = &features[i], .feature_count = of[0] != '-'};
    }
    for (int32_t i = 0; i < image.broker_count; i++) {
        image.node_id = i;
        if (brokers[i].feature_count == 0)
            found[i] = '-';
        else if (bucket_location_is_minority(&image, names[i]))
            found[i] = 'm';
        else
            found[i] = bucket_location_may_claim(&image, names[i]) ? 'c' : 'w';
    }
    assert_string_equal(found, verdicts);
}

static void a_broker_that_differs_from_the_others_never_claims(void **state)
{
    expect_verdicts("Xpe bpe bpe", "mcc");
    expect_verdicts("bXe bpe bpe", "mcc");
    expect_verdicts("bpX bpe bpe", "wcc");
    expect_verdicts("bXe bpe", "ww");
}

static void one_broker_claims_if_each_has_its_own_endpoint(void **state)
{
    expect_verdicts("bp1 bp2 bp3", "cww");
    expect_verdicts("bX1 bp2 bp3", "mcw");
}

static void brokers_that_register_no_location_are_not_counted(void **state)
{
    expect_verdicts("--- bpe ---", "-c-");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_broker_that_differs_from_the_others_never_claims),
        cmocka_unit_test(one_broker_claims_if_each_has_its_own_endpoint),
        cmocka_unit_test(brokers_that_register_no_location_are_not_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
