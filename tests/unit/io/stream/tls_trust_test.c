/* Certificates that Java accepts are accepted, and those next to them that it rejects are not. */
#include "io/stream/tls_context.h"
#include "tests/support/test.h"
#include "tests/support/test_certificates.h"

#include <openssl/ssl.h>
#include <unistd.h>

#define ISSUE(...) test_identity_new(&arena, (struct test_identity_options){.name = __VA_ARGS__})

static const char required[] = "critical,requireExplicitPolicy:0";
static struct arena arena;
static struct test_identity root, broker;

static struct test_identity followed_by(struct test_identity first, struct test_identity second)
{
    return (struct test_identity){first.key, arena_printf(&arena, "%s%s", first.certificate, second.certificate)};
}

static struct tls_context *open_context(enum tls_role role, struct test_identity own, struct test_identity trusted)
{
    char why[WHY_SIZE];
    const char *text =
        arena_printf(&arena, "ssl.client.auth=required\n%s", test_tls_properties(&arena, &own, &trusted));
    struct tls_context *context = test_tls_context(&arena, role, text, NULL, why);
    if (context == NULL)
        fail_msg("%s", why);
    return context;
}

static bool admits(struct test_identity trusted, struct test_identity client)
{
    char why[WHY_SIZE];
    struct tls_context *accepting = open_context(TLS_SERVER, broker, trusted);
    struct tls_context *connecting = open_context(TLS_CLIENT, client, root);
    bool is_admitted = tls_context_check_handshake(accepting, connecting, why) == ERR_OK;
    tls_context_close(accepting);
    tls_context_close(connecting);
    return is_admitted;
}

static void authorities_with_one_subject_are_told_apart_by_their_signatures(void **state)
{
    struct test_identity first = ISSUE("ca"), second = ISSUE("ca"), other = ISSUE("ca");
    struct test_identity both = followed_by(first, second);
    assert_true(admits(both, ISSUE("alice", &first, "DNS:a")));
    assert_true(admits(both, ISSUE("alice", &second, "DNS:a")));
    assert_false(admits(both, ISSUE("alice", &other, "DNS:a")));
    struct test_identity old = ISSUE("middle", &root), new = ISSUE("middle", &root);
    assert_true(admits(root, followed_by(ISSUE("alice", &new, "DNS:a"), followed_by(old, new))));
}

static void a_certificate_may_have_the_subject_of_its_issuer(void **state)
{
    struct test_identity other = ISSUE("root"), successor = ISSUE("root", &root), leaf = ISSUE("leaf", &root, "DNS:a");
    assert_true(admits(root, ISSUE("root", &root, "DNS:a")));
    assert_true(admits(root, followed_by(ISSUE("alice", &successor, "DNS:a"), successor)));
    assert_false(admits(root, ISSUE("root", &root, "DNS:a", .has_expired = true)));
    assert_false(admits(root, ISSUE("root", &other, "DNS:a")));
    assert_false(admits(root, other));
    struct test_identity plain = ISSUE("root", &root, .is_version_1 = true);
    assert_true(admits(root, plain));
    assert_false(admits(root, followed_by(ISSUE("admin", &plain, "DNS:a"), plain)));
    assert_false(admits(leaf, ISSUE("leaf", &leaf, "DNS:a")));
}

static void a_trusted_client_without_basic_constraints_cannot_issue_certificates(void **state)
{
    struct test_identity client = ISSUE("client", NULL, "DNS:a", .key_usage = "digitalSignature,keyCertSign");
    assert_true(admits(client, client));
    assert_false(admits(client, ISSUE("admin", &client, "DNS:a")));
    assert_false(admits(client, followed_by(ISSUE("admin", &client, "DNS:a"), client)));
    assert_false(admits(client, ISSUE("client", &client, "DNS:a")));
    struct test_identity old_root = ISSUE("old", .is_version_1 = true);
    assert_true(admits(old_root, ISSUE("alice", &old_root, "DNS:a")));
}

static void an_issuer_can_require_one_of_its_policies(void **state)
{
    const char *first = "DER:3006300406022a03", *second = "DER:3006300406022a04"; /* 1.2.3 and 1.2.4 */
    struct test_identity strict = ISSUE("strict", &root, .policies = first, .policy_constraints = required);
    struct test_identity lenient = ISSUE("lenient", &root, .policies = first);
    assert_true(admits(root, followed_by(ISSUE("alice", &strict, "DNS:a", .policies = first), strict)));
    assert_false(admits(root, followed_by(ISSUE("alice", &strict, "DNS:a", .policies = second), strict)));
    assert_false(admits(root, followed_by(ISSUE("alice", &strict, "DNS:a"), strict)));
    assert_true(admits(root, followed_by(ISSUE("alice", &lenient, "DNS:a", .policies = second), lenient)));
    assert_true(admits(strict, ISSUE("alice", &strict, "DNS:a"))); /* the constraints of a trust anchor do not count */
}

static void policies_count_only_on_a_path_that_requires_one(void **state)
{
    const char *repeated = "DER:300c300406022a03300406022a03";
    struct test_identity strict = ISSUE("middle", &root, .policy_constraints = required);
    struct test_identity lenient = ISSUE("middle", &root, .key = strict.key);
    struct test_identity alice = ISSUE("alice", &strict, "DNS:a");
    struct test_identity bob = ISSUE("bob", &strict, "DNS:a", .policies = repeated);
    assert_true(admits(root, followed_by(bob, lenient)));
    assert_false(admits(root, followed_by(bob, strict)));
    assert_true(admits(followed_by(root, alice), followed_by(alice, strict)));
    assert_false(admits(followed_by(root, ISSUE("alice", &strict, "DNS:a")), followed_by(alice, strict)));
    struct test_identity top = ISSUE("ca"), namesake = ISSUE("ca", &top, .policy_constraints = required);
    assert_false(admits(top, followed_by(ISSUE("alice", &namesake, "DNS:a"), namesake)));
}

static void an_issuer_can_require_a_policy_only_of_longer_paths(void **state)
{
    struct test_identity upper = ISSUE("upper", &root, .policy_constraints = "requireExplicitPolicy:2");
    struct test_identity lower = ISSUE("lower", &upper);
    assert_true(admits(root, followed_by(ISSUE("alice", &upper, "DNS:a"), upper)));
    assert_false(admits(root, followed_by(ISSUE("alice", &lower, "DNS:a"), followed_by(lower, upper))));
}

static void unreadable_policy_constraints_count_only_if_they_are_critical(void **state)
{
    assert_true(admits(root, ISSUE("alice", &root, "DNS:a", .policy_constraints = "DER:0500")));
    assert_false(admits(root, ISSUE("alice", &root, "DNS:a", .policy_constraints = "critical,DER:0500")));
}

/* Under LeakSanitizer this also shows that none of these reaches the leak in OpenSSL. */
static void invalid_policies_do_not_meet_a_requirement(void **state)
{
    const char *invalid[] = {NULL, "DER:3000", "DER:0500", "DER:3012300406022a03300406022a04300406022a03"};
    for (size_t i = 0; i < COUNT_OF(invalid); i++) {
        assert_true(admits(root, ISSUE("alice", &root, "DNS:a", .policies = invalid[i])));
        assert_false(
            admits(root, ISSUE("alice", &root, "DNS:a", .policies = invalid[i], .policy_constraints = required)));
    }
}

static void a_renewed_issuer_is_sent_in_place_of_the_expired_one(void **state)
{
    struct test_identity expired = ISSUE("middle", &root, .has_expired = true);
    struct test_identity renewed = ISSUE("middle", &root, .key = expired.key),
                         alice = ISSUE("alice", &renewed, "DNS:a");
    assert_true(admits(root, followed_by(alice, followed_by(root, followed_by(expired, renewed)))));
    assert_false(admits(root, followed_by(alice, expired)));
}

static void only_the_usage_of_the_clients_own_certificate_counts(void **state)
{
    struct test_identity middle = ISSUE("middle", &root, .usage = "serverAuth"), leaf = ISSUE("leaf", &root, "DNS:a");
    struct test_identity server = ISSUE("alice", &root, "DNS:a", .usage = "serverAuth");
    assert_true(admits(root, ISSUE("alice", &root, "DNS:a", .usage = "anyExtendedKeyUsage")));
    assert_true(admits(root, followed_by(ISSUE("alice", &middle, "DNS:a"), middle)));
    assert_true(admits(server, server));
    assert_false(admits(root, server));
    assert_false(admits(root, followed_by(server, root)));
    assert_false(admits(root, followed_by(ISSUE("alice", &leaf, "DNS:a"), leaf)));
}

static bool has_valid_dates(struct test_identity own)
{
    char why[WHY_SIZE];
    struct tls_context *context = open_context(TLS_SERVER, own, root);
    bool is_valid = tls_context_check_dates(context, why) == ERR_OK;
    assert_int_equal(tls_context_expiry_ms(context, NULL) / 1000 > time(NULL), is_valid);
    tls_context_close(context);
    return is_valid;
}

static void an_expired_certificate_beyond_the_trusted_root_is_no_problem(void **state)
{
    struct test_identity retired = ISSUE("retired"), middle = ISSUE("middle", &root, .has_expired = true);
    assert_true(has_valid_dates(followed_by(broker, ISSUE("root", &retired, .has_expired = true, .key = root.key))));
    assert_false(has_valid_dates(followed_by(ISSUE("broker", &middle, "DNS:a"), middle)));
}

static void a_certificate_expires_while_its_context_is_open(void **state)
{
    char why[WHY_SIZE];
    struct test_identity middle = ISSUE("middle", &root, .seconds = 1);
    struct tls_context *context = open_context(TLS_SERVER, followed_by(ISSUE("a", &middle, "DNS:a"), middle), root);
    while (time(NULL) <= tls_context_expiry_ms(context, NULL) / 1000)
        usleep(10000);
    assert_true(tls_context_has_expired(context));
    assert_int_equal(tls_context_check_dates(context, why), ERR_TLS);
    assert_non_null(strstr(why, "CN=middle expired at"));
    tls_context_close(context);
}

static void expect_first_to_expire(struct test_identity own, struct test_identity trusted, const char *expected)
{
    char subject[TLS_SUBJECT_SIZE], why[WHY_SIZE];
    struct tls_context *context = open_context(TLS_SERVER, own, trusted);
    tls_context_expiry_ms(context, subject);
    assert_string_equal(subject, expected);
    assert_int_equal(tls_context_check_dates(context, why), ERR_OK);
    tls_context_close(context);
}

static void the_expiry_is_that_of_the_first_certificate_that_matters(void **state)
{
    struct test_identity brief = ISSUE("brief", .seconds = 600), old = ISSUE("old", .has_expired = true);
    struct test_identity middle = ISSUE("middle", &old), renewed = ISSUE("brief", .key = brief.key);
    struct test_identity own = ISSUE("own", &root, "DNS:a", .seconds = 3600);
    struct test_identity heir = ISSUE("heir", &brief, "DNS:a", .seconds = 3600);
    expect_first_to_expire(heir, brief, "CN=brief");
    expect_first_to_expire(followed_by(heir, brief), root, "CN=brief");
    expect_first_to_expire(heir, followed_by(brief, renewed), "CN=heir");
    expect_first_to_expire(own, followed_by(root, brief), "CN=brief");
    expect_first_to_expire(own, followed_by(old, root), "CN=own");
    expect_first_to_expire(ISSUE("a", &middle, "DNS:a"), followed_by(middle, old), "CN=old");
}

/* The server sends `issuers` as they are, unlike those of a key store. */
static bool connects_with(const char *host, struct test_identity own, const char *issuers)
{
    struct tls_context *server = open_context(TLS_SERVER, own, root), *client = open_context(TLS_CLIENT, broker, root);
    SSL *accepting = tls_context_new_ssl(server, NULL), *connecting = tls_context_new_ssl(client, host);
    BIO *near, *far, *text = BIO_new_mem_buf(issuers, -1);
    for (X509 *issuer; !BIO_eof(text) && (issuer = PEM_read_bio_X509(text, NULL, NULL, NULL)) != NULL;)
        assert_int_equal(SSL_add0_chain_cert(accepting, issuer), 1);
    BIO_free(text);
    assert_int_equal(BIO_new_bio_pair(&near, 0, &far, 0), 1);
    SSL_set_bio(accepting, near, near);
    SSL_set_bio(connecting, far, far);
    for (int step = 0; step < 8; step++)
        SSL_do_handshake(step % 2 == 0 ? connecting : accepting);
    bool is_connected = SSL_is_init_finished(connecting);
    SSL_free(accepting);
    SSL_free(connecting);
    tls_context_close(server);
    tls_context_close(client);
    return is_connected;
}

static bool connects(const char *host, struct test_identity own)
{
    return connects_with(host, own, "");
}

static void either_certificate_of_a_cross_signed_issuer_may_come_first(void **state)
{
    struct test_identity other = ISSUE("other"), ours = ISSUE("middle", &root), own = ISSUE("a", &ours, "DNS:a");
    struct test_identity theirs = ISSUE("middle", &other, .key = ours.key);
    struct test_identity expired = ISSUE("middle", &root, .key = ours.key, .has_expired = true);
    const char *both = followed_by(theirs, ours).certificate;
    assert_true(connects_with("a", own, followed_by(ours, theirs).certificate));
    assert_true(connects_with("a", own, both));
    assert_true(connects_with("a", own, followed_by(followed_by(theirs, other), ours).certificate));
    assert_false(connects_with("b", own, both));
    assert_false(connects_with("10.0.0.1", own, both));
    assert_false(connects_with("a", ISSUE("a", &ours, "DNS:a", .usage = "clientAuth"), both));
    assert_false(connects_with("a", ISSUE("a", &ours, "DNS:a", .has_expired = true), both));
    assert_false(connects_with("a", own, followed_by(theirs, expired).certificate));
    assert_false(connects_with("a", own, followed_by(theirs, other).certificate));
    assert_false(connects_with("a", own, followed_by(theirs, ISSUE("middle", &root)).certificate));
}

static void host_names_match_as_in_java(void **state)
{
    static const struct {
        const char *host, *common_name, *names;
        bool matches;
    } cases[] = {
        {"KAFKA.Example.com.", "x", "DNS:kafka.EXAMPLE.com", true},
        {"kafka_1.example.com", "x", "DNS:*.example.com", true},
        {"kafka.internal", "x", "DNS:*.internal", true},
        {"kafka-1-a.example.com", "x", "DNS:kafka-*-a.example.com", true},
        {"kafka.internal", "*.internal", "IP:10.0.0.1", true},
        {"kafka", "kafka", "IP:10.0.0.1", true},
        {"::1", "x", "IP:0:0:0:0:0:0:0:1", true},
        {"kafka.internal", "*.internal", "DNS:other", false},
        {"a.kafka.internal", "x", "DNS:*.internal", false},
        {"a.b.internal", "x", "DNS:a.*.internal", false},
        {"kafka", "x", "DNS:*", false},
        {"10.0.0.1", "10.0.0.1", "DNS:10.0.0.1", false},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        if (connects(cases[i].host, ISSUE(cases[i].common_name, &root, cases[i].names)) != cases[i].matches)
            fail_msg("%s with %s", cases[i].host, cases[i].names);
}

static bool opens_without_trust_store(enum tls_role role, const char *properties)
{
    char why[WHY_SIZE];
    const char *text = arena_printf(&arena, "%s\n%s", properties, test_tls_properties(&arena, &broker, NULL));
    struct tls_context *context = test_tls_context(&arena, role, text, NULL, why);
    tls_context_close(context);
    return context != NULL;
}

static void the_systems_authorities_admit_no_clients_in_place_of_a_missing_store(void **state)
{
    assert_false(opens_without_trust_store(TLS_SERVER, "ssl.client.auth=required\nssl.truststore.location="));
    assert_false(opens_without_trust_store(TLS_SERVER, "ssl.client.auth=requested\nssl.truststore.certificates="));
    assert_false(opens_without_trust_store(TLS_SERVER, "ssl.client.auth=required\nssl.truststore.password=secret"));
    assert_true(opens_without_trust_store(TLS_SERVER, "ssl.client.auth=required"));
    assert_true(opens_without_trust_store(TLS_SERVER, "ssl.truststore.location="));
    assert_true(opens_without_trust_store(TLS_CLIENT, "ssl.truststore.location="));
}

static bool may_drop_trust_store(const char *client_auth)
{
    char why[WHY_SIZE];
    const char *text =
        arena_printf(&arena, "ssl.client.auth=%s\n%s", client_auth, test_tls_properties(&arena, &broker, NULL));
    const struct tls_settings settings = test_tls_settings(&arena, text);
    struct tls_context *current = open_context(TLS_SERVER, broker, root);
    struct tls_context *next = test_tls_context(&arena, TLS_SERVER, text, NULL, why);
    bool is_accepted = tls_context_check_successor(current, next, &settings, why) == ERR_OK;
    tls_context_close(current);
    tls_context_close(next);
    return is_accepted;
}

static void a_trust_store_stays_while_clients_are_checked_against_it(void **state)
{
    assert_false(may_drop_trust_store("required"));
    assert_true(may_drop_trust_store("none"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(authorities_with_one_subject_are_told_apart_by_their_signatures),
        cmocka_unit_test(a_certificate_may_have_the_subject_of_its_issuer),
        cmocka_unit_test(a_trusted_client_without_basic_constraints_cannot_issue_certificates),
        cmocka_unit_test(an_issuer_can_require_one_of_its_policies),
        cmocka_unit_test(policies_count_only_on_a_path_that_requires_one),
        cmocka_unit_test(an_issuer_can_require_a_policy_only_of_longer_paths),
        cmocka_unit_test(unreadable_policy_constraints_count_only_if_they_are_critical),
        cmocka_unit_test(invalid_policies_do_not_meet_a_requirement),
        cmocka_unit_test(a_renewed_issuer_is_sent_in_place_of_the_expired_one),
        cmocka_unit_test(only_the_usage_of_the_clients_own_certificate_counts),
        cmocka_unit_test(a_certificate_expires_while_its_context_is_open),
        cmocka_unit_test(the_expiry_is_that_of_the_first_certificate_that_matters),
        cmocka_unit_test(an_expired_certificate_beyond_the_trusted_root_is_no_problem),
        cmocka_unit_test(host_names_match_as_in_java),
        cmocka_unit_test(either_certificate_of_a_cross_signed_issuer_may_come_first),
        cmocka_unit_test(a_trust_store_stays_while_clients_are_checked_against_it),
        cmocka_unit_test(the_systems_authorities_admit_no_clients_in_place_of_a_missing_store),
    };
    arena_init(&arena, test_mem(), 64 << 20);
    root = ISSUE("root");
    broker = ISSUE("broker", &root, "DNS:broker");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&arena);
    return failed;
}
