#include "io/base/base64.h"
#include "core/auth/sasl/kerberos_rules.h"
#include "core/auth/sasl/oauthbearer.h"
#include "core/auth/sasl/plain.h"
#include "core/auth/sasl/scram.h"
#include "tests/support/test.h"

#include <stdio.h>

#define PAGE(size) (&(struct page){(char[size]){0}, 0, size})

/* RFC 7677 section 3. */
#define CLIENT_NONCE "rOprNGfwEbeRWgbNEkqO"
#define SERVER_NONCE "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
#define SALT         "W22ZaJ0SNY7soEsUEjb6gQ=="
#define CLIENT_FIRST "n,,n=user,r=" CLIENT_NONCE
#define SERVER_FIRST "r=" CLIENT_NONCE SERVER_NONCE ",s=" SALT ",i=4096"
#define CLIENT_FINAL "c=biws,r=" CLIENT_NONCE SERVER_NONCE ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
#define SERVER_FINAL "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="

static struct sasl_result result;
static struct scram_server server;
static struct scram_client client;
static struct scram_keys keys;
static uint8_t salted[SCRAM_DIGEST_MAX];

static void base64_has_the_vectors_of_rfc_4648_and_one_spelling(void **state)
{
    static const char *const texts[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    static const char *const invalid[] = {"Z", "Zh==", "Zg=", "Z===", "Zm9v\n", "Zm 9v", "Zg==Zg==", "====", "Zm-_"};
    uint8_t bytes[8];
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        struct page *page = PAGE(16);
        base64_encode(BASE64_STANDARD, slice_of("foobar", i), page);
        assert_string_equal(page->text, texts[i]);
        assert_true(slice_equal(base64_decode(BASE64_STANDARD, slice_from_string(texts[i]), bytes, sizeof bytes),
                                slice_of("foobar", i)));
    }
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        assert_null(base64_decode(BASE64_STANDARD, slice_from_string(invalid[i]), bytes, sizeof bytes).data);
    assert_null(base64_decode(BASE64_STANDARD, SLICE_LITERAL("Zm9vYmFy"), bytes, 5).data);
}

static void plain_has_the_examples_of_rfc_4616_and_kafkas_messages(void **state)
{
    const struct jaas_option kurt = {"user_Kurt", "xipj3plmq", NULL}, own = {"password", "own", &kurt};
    const struct jaas_option tim = {"user_tim", "tanstaaftanstaaf", &own};
    const struct {
        struct slice message;
        const char *error;
    } cases[] = {
        {SLICE_LITERAL("\0tim\0tanstaaftanstaaf"), NULL},
        {SLICE_LITERAL("tim\0tim\0tanstaaftanstaaf"), NULL},
        {SLICE_LITERAL("Ursel\0Kurt\0xipj3plmq"), "authorization id that is different from username"},
        {SLICE_LITERAL("\0tim\0tanstaaf"), "Invalid username or password"},
        {SLICE_LITERAL("\0tim\0xipj3plmq"), "Invalid username or password"},
        {SLICE_LITERAL("\0nobody\0own"), "Invalid username or password"},
        {SLICE_LITERAL("\0\0x"), "username not specified"},
        {SLICE_LITERAL("\0tim\0"), "password not specified"},
        {SLICE_LITERAL(""), "expected 3 tokens, got 1"},
        {SLICE_LITERAL("tim\0x"), "expected 3 tokens, got 2"},
        {SLICE_LITERAL("\0tim\0tanstaaftanstaaf\0\0"), "expected 3 tokens, got 4"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        result = (struct sasl_result){0};
        assert_int_equal(plain_server_step(&(struct jaas_module){.options = &tim}, cases[i].message, &result),
                         cases[i].error == NULL ? SASL_DONE : SASL_FAILED);
        assert_non_null(cases[i].error == NULL ? strstr(result.user, "tim") : strstr(result.message, cases[i].error));
    }
}

static struct slice rfc_salt(void)
{
    static uint8_t salt[16];
    return base64_decode(BASE64_STANDARD, SLICE_LITERAL(SALT), salt, sizeof salt);
}

static int derive_rfc_keys(void **state)
{
    return !scram_salt_password(SCRAM_SHA_256, SLICE_LITERAL("pencil"), rfc_salt(), 4096, salted) ||
           !scram_derive_keys(SCRAM_SHA_256, slice_of(salted, 32), &keys);
}

static enum sasl_status serve(const char *final, struct page *out)
{
    struct page *challenge = PAGE(256);
    result = (struct sasl_result){0};
    assert_int_equal(scram_server_read_first(&server, SCRAM_SHA_256, SLICE_LITERAL(CLIENT_FIRST), &result),
                     SASL_CONTINUE);
    assert_int_equal(scram_server_challenge(&server, rfc_salt(), 4096, SERVER_NONCE, challenge, &result),
                     SASL_CONTINUE);
    assert_string_equal(challenge->text, SERVER_FIRST);
    return scram_server_finish(&server, &keys, slice_from_string(final), out, &result);
}

/* A client that knows the password and sends this text with the right proof. */
static enum sasl_status serve_signed(const char *text)
{
    struct page *signed_text = PAGE(512), *final = PAGE(512);
    uint8_t key[SCRAM_DIGEST_MAX], proof[SCRAM_DIGEST_MAX];
    page_add(signed_text, "n=user,r=%s,%s,%s", CLIENT_NONCE, SERVER_FIRST, text);
    assert_true(scram_hmac(SCRAM_SHA_256, slice_of(salted, 32), SLICE_LITERAL("Client Key"), key));
    assert_true(scram_hmac(SCRAM_SHA_256, slice_of(keys.stored_key, 32), slice_from_string(signed_text->text), proof));
    for (int i = 0; i < 32; i++)
        proof[i] ^= key[i];
    page_add(final, "%s,p=", text);
    base64_encode(BASE64_STANDARD, slice_of(proof, 32), final);
    return serve(final->text, PAGE(128));
}

static void scram_has_the_exchange_of_rfc_7677_on_both_sides(void **state)
{
    struct page *first = PAGE(256), *final = PAGE(256), *signature = PAGE(256);
    assert_int_equal(serve(CLIENT_FINAL, signature), SASL_DONE);
    assert_string_equal(signature->text, SERVER_FINAL);
    assert_null(scram_client_first(&client, SCRAM_SHA_256, "user", CLIENT_NONCE, "", first));
    assert_string_equal(first->text, CLIENT_FIRST);
    assert_null(scram_client_read(&client, SLICE_LITERAL(SERVER_FIRST)));
    assert_null(scram_client_final(&client, "pencil", final));
    assert_string_equal(final->text, CLIENT_FINAL);
    assert_null(scram_client_verify(&client, SLICE_LITERAL(SERVER_FINAL)));
    assert_non_null(scram_client_verify(&client, SLICE_LITERAL("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")));
    assert_non_null(scram_client_verify(&client, SLICE_LITERAL("")));
}

static void scram_refuses_a_final_message_with_any_byte_changed_or_cut(void **state)
{
    for (size_t i = 0; i < strlen(CLIENT_FINAL) - 1; i++) { /* the padding is optional */
        char changed[] = CLIENT_FINAL;
        changed[i] ^= 1;
        assert_int_equal(serve(changed, PAGE(128)), SASL_FAILED);
        changed[i] = '\0';
        assert_int_equal(serve(changed, PAGE(128)), SASL_FAILED);
    }
}

static void scram_takes_the_repeated_nonce_of_librdkafka_and_no_other(void **state)
{
    assert_int_equal(serve_signed("c=biws,r=" CLIENT_NONCE CLIENT_NONCE SERVER_NONCE), SASL_DONE);
    assert_int_equal(serve_signed("c=biws,r=" CLIENT_NONCE SERVER_NONCE ",x=extension"), SASL_DONE);
    assert_int_equal(serve_signed("c=biws,r=" CLIENT_NONCE), SASL_FAILED);
    assert_int_equal(serve_signed("c=biws,r=x" CLIENT_NONCE SERVER_NONCE), SASL_FAILED);
    assert_int_equal(serve_signed("c=biws,r=XOprNGfwEbeRWgbNEkqO" CLIENT_NONCE SERVER_NONCE), SASL_FAILED);
    assert_int_equal(serve_signed("c=biws,r=" CLIENT_NONCE SERVER_NONCE "x"), SASL_FAILED);
    assert_int_equal(serve_signed("c=eSws,r=" CLIENT_NONCE SERVER_NONCE), SASL_FAILED);
}

static void scram_reads_names_and_extensions_and_refuses_the_rest(void **state)
{
    static const char *const invalid[] = {"",          "y,,n=a,r=b",    "p=tls-unique,,n=a,r=b", "n,,m=x,n=a,r=b",
                                          "n,,n=,r=b", "n,,n=a=2X,r=b", "n,a=other,n=a,r=b",     "n,,n=a",
                                          "n,,n=a,r=", "n,,n=a,r=b c",  "n,,n=a,r=b,",           "n,x,n=a,r=b"};
    result = (struct sasl_result){0};
    assert_int_equal(scram_server_read_first(&server, SCRAM_SHA_512,
                                             SLICE_LITERAL("n,a=a=2Cb=3D,n=a=2Cb=3D,r=n,x=y,tokenauth=true"), &result),
                     SASL_CONTINUE);
    assert_string_equal(result.user, "a,b=");
    assert_true(result.is_token);
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        assert_int_equal(scram_server_read_first(&server, SCRAM_SHA_512, slice_from_string(invalid[i]), &result),
                         SASL_FAILED);
}

static void a_scram_client_refuses_a_weak_or_foreign_challenge(void **state)
{
    static const char *const invalid[] = {"r=ab,s=" SALT ",i=4095", "r=ab,s=" SALT ",i=99999999999",
                                          "r=xb,s=" SALT ",i=4096", "r=a,s=" SALT ",i=4096",
                                          "r=ab,s=!,i=4096",        ""};
    for (size_t i = 0; i < COUNT_OF(invalid); i++) {
        assert_null(scram_client_first(&client, SCRAM_SHA_256, "user", "a", "", PAGE(64)));
        assert_non_null(scram_client_read(&client, slice_from_string(invalid[i])));
    }
}

static void oauthbearer_reads_the_message_of_rfc_7628(void **state)
{
    static const char *const invalid[] = {"n,,\1\1",
                                          "n,,\1auth=Bearer t\1",
                                          "n,,\1auth=Basic t\1\1",
                                          "n,,\1auth=Bearer \1\1",
                                          "y,,\1auth=Bearer t\1\1",
                                          "n,,\1auth=Bearer t\1auth=Bearer u\1\1",
                                          "n,,\1auth=Bearer t\1k_1=v\1\1",
                                          "n,,\1auth=Bearer t\1\1x",
                                          "\1"};
    char authzid[SASL_NAME_SIZE];
    struct slice token;
    assert_true(oauthbearer_read(SLICE_LITERAL("n,a=user@example.com,\1host=server.example.com\1port=143\1"
                                               "auth=Bearer vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==\1\1"),
                                 authzid, &token));
    assert_string_equal(authzid, "user@example.com");
    assert_true(slice_equal_string(token, "vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg=="));
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        assert_false(oauthbearer_read(slice_from_string(invalid[i]), authzid, &token));
}

static void kerberos_principals_are_mapped_by_the_first_rule_that_matches(void **state)
{
    static const char rules[] = "RULE:[1:$1@$0](App\\..*@OTHER)s/App\\.(.*)@.*/$1/L, RULE:[2:$1](svc[\\w-.]*)s/-/_/g/U,"
                                "RULE:[2:$1@$0](bad@.*),DEFAULT";
    static const char *const cases[][2] = {
        {"alice@HOME", "alice"},    {"kafka/host@HOME", "kafka"}, {"App.Billing@OTHER", "billing"},
        {"svc-a-b/h@X", "SVC_A_B"}, {"alice@OTHER", NULL},        {"bad/h@HOME", NULL},
        {"a/b/c@HOME", NULL},       {"alice\\@HOME", NULL},       {"alice", NULL}};
    static const char *const invalid[] = {"default",        "RULE:[1:$2]", "RULE:[1:$1](", "RULE:[1:$1]([)",
                                          "RULE:[1:$1]s/a", "RULE:[:$1]",  "RULE:[1:$1]x", "DEFAULT,"};
    assert_null(kerberos_rules_find_invalid(rules).data);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        assert_int_equal(kerberos_rules_apply(rules, "HOME", cases[i][0], &result), cases[i][1] != NULL);
        if (cases[i][1] != NULL)
            assert_string_equal(result.user, cases[i][1]);
    }
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        assert_non_null(kerberos_rules_find_invalid(invalid[i]).data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(base64_has_the_vectors_of_rfc_4648_and_one_spelling),
        cmocka_unit_test(plain_has_the_examples_of_rfc_4616_and_kafkas_messages),
        cmocka_unit_test(scram_has_the_exchange_of_rfc_7677_on_both_sides),
        cmocka_unit_test(scram_refuses_a_final_message_with_any_byte_changed_or_cut),
        cmocka_unit_test(scram_takes_the_repeated_nonce_of_librdkafka_and_no_other),
        cmocka_unit_test(scram_reads_names_and_extensions_and_refuses_the_rest),
        cmocka_unit_test(a_scram_client_refuses_a_weak_or_foreign_challenge),
        cmocka_unit_test(oauthbearer_reads_the_message_of_rfc_7628),
        cmocka_unit_test(kerberos_principals_are_mapped_by_the_first_rule_that_matches),
    };
    return cmocka_run_group_tests(tests, derive_rfc_keys, NULL);
}
