/* Goal: a profile names the same files from any working directory. */
#include "net/tools/cli/profile/paths.h"
#include "tests/support/test.h"

#include <unistd.h>

static void relative_paths_become_absolute(void **state)
{
    static const char *const cases[][3] = {
        {"ssl.truststore.location", "tls/ca.pem", "/dev/tls/ca.pem"},
        {"sasl.kerberos.keytab", "me.keytab", "/dev/me.keytab"},
        {"sasl.oauthbearer.token.endpoint.url", "file:token", "file:/dev/token"},
        {"sasl.password", "${file:a:b}${env:C}${dir:/d:e}${dir:f:g}",
         "${file:/dev/a:b}${env:C}${dir:/d:e}${dir:/dev/f:g}"},
        {"sasl.jaas.config", "Krb5LoginModule required useKeyTab=true keyTab=\"k\" ticketCache=c;",
         "Krb5LoginModule required useKeyTab=true keyTab=\"/dev/k\" ticketCache=\"/dev/c\";"},
    };
    assert_int_equal(chdir("/dev"), 0);
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        assert_string_equal(profile_paths_absolute(cases[i][0], cases[i][1]), cases[i][2]);
}

static void other_values_stay(void **state)
{
    static const char *const cases[][2] = {
        {"ssl.truststore.location", "/ca.pem"}, {"ssl.truststore.location", ""}, {"ssl.ca.location", "probe"},
        {"ssl.ca.location", "${env:CA}"},       {"sasl.password", "a${b:c:d"},   {"sasl.password", "${"},
        {"sasl.password", "${env::A}"},         {"sasl.password", "file:x"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        assert_string_equal(profile_paths_absolute(cases[i][0], cases[i][1]), cases[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(relative_paths_become_absolute),
                                       cmocka_unit_test(other_values_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
