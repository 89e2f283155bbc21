#include "io/certs/path_policies.h"

#include <openssl/x509v3.h>

/* As in Java, constraints that cannot be read count only if they are critical. */
static bool policies_are_required_by(const X509 *certificate, int certificates_below)
{
    int found = -1; /* -1: the extension is absent; 0: it is not critical */
    int64_t skipped = 0;
    POLICY_CONSTRAINTS *constraints = X509_get_ext_d2i(certificate, NID_policy_constraints, &found, NULL);
    if (constraints == NULL)
        return found != -1 && found != 0;
    const ASN1_INTEGER *required = constraints->requireExplicitPolicy;
    bool is_required =
        required != NULL && (ASN1_INTEGER_get_int64(&skipped, required) != 1 || skipped <= certificates_below);
    POLICY_CONSTRAINTS_free(constraints);
    return is_required;
}

/* As in Java and OpenSSL, self-issued certificates do not count toward the number in requireExplicitPolicy. */
static bool policies_are_required(STACK_OF(X509) * path, int count)
{
    for (int i = 0, below = 0; i < count; i++) {
        X509 *certificate = sk_X509_value(path, i);
        if (policies_are_required_by(certificate, below))
            return true;
        below += (X509_get_extension_flags(certificate) & EXFLAG_SI) == 0;
    }
    return false;
}

static int policies_compare(const POLICYINFO *const *a, const POLICYINFO *const *b)
{
    return OBJ_cmp((*a)->policyid, (*b)->policyid);
}

/* X509_policy_check rejects a certificate with no policy or a repeated one too, but leaks its constraints
 * (policy_cache_new in OpenSSL 3.0). A client could repeat that until the memory is exhausted. */
static bool policies_are_listed_once(const X509 *certificate)
{
    CERTIFICATEPOLICIES *policies = X509_get_ext_d2i(certificate, NID_certificate_policies, NULL, NULL);
    if (policies == NULL)
        return false;
    (void)sk_POLICYINFO_set_cmp_func(policies, policies_compare);
    sk_POLICYINFO_sort(policies);
    bool is_valid = sk_POLICYINFO_num(policies) > 0;
    for (int i = 1; is_valid && i < sk_POLICYINFO_num(policies); i++)
        is_valid =
            OBJ_cmp(sk_POLICYINFO_value(policies, i - 1)->policyid, sk_POLICYINFO_value(policies, i)->policyid) != 0;
    CERTIFICATEPOLICIES_free(policies);
    return is_valid;
}

bool path_policies_are_valid(STACK_OF(X509) * path, int count)
{
    if (!policies_are_required(path, count))
        return true;
    STACK_OF(X509) *checked = sk_X509_new_null();
    STACK_OF(ASN1_OBJECT) *acceptable = sk_ASN1_OBJECT_new_null();
    X509_POLICY_TREE *tree = NULL;
    int is_explicit = 0;
    bool is_valid =
        checked != NULL && acceptable != NULL && sk_ASN1_OBJECT_push(acceptable, OBJ_nid2obj(NID_any_policy)) > 0;
    for (int i = 0; is_valid && i < count; i++)
        is_valid =
            policies_are_listed_once(sk_X509_value(path, i)) && sk_X509_push(checked, sk_X509_value(path, i)) > 0;
    is_valid = is_valid && sk_X509_push(checked, NULL) > 0; /* in place of the anchor, which is not examined */
    is_valid = is_valid && X509_policy_check(&tree, &is_explicit, checked, acceptable, X509_V_FLAG_EXPLICIT_POLICY) ==
                               X509_PCY_TREE_VALID;
    X509_policy_tree_free(tree);
    sk_ASN1_OBJECT_free(acceptable);
    sk_X509_free(checked);
    return is_valid;
}
