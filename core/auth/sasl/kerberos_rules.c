#include "core/auth/sasl/kerberos_rules.h"

#include "io/certs/java_pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <openssl/crypto.h>
#include <pcre2.h>

enum { KERBEROS_COMPONENTS_MAX = 2, KERBEROS_MATCH_STEPS_MAX = 200000 };

struct kerberos_rule {
    int component_count;                  /* 0: DEFAULT */
    struct slice format, match, from, to; /* null: absent */
    bool is_global;
    int (*change_case)(int c);
};

/* parts[0] is the realm. */
struct kerberos_name {
    struct slice parts[1 + KERBEROS_COMPONENTS_MAX];
    int component_count;
};

enum kerberos_outcome { KERBEROS_NO_MATCH, KERBEROS_MAPPED, KERBEROS_ERROR };

static bool kerberos_rule_parse(struct slice text, struct kerberos_rule *rule)
{
    *rule = (struct kerberos_rule){0};
    if (slice_equal_string(text, "DEFAULT"))
        return true;
    if (!sasl_skip(&text, "RULE:[") || text.length < 2 || text.data[0] < '1' || text.data[0] > '9' ||
        text.data[1] != ':')
        return false;
    rule->component_count = sasl_take_field(&text, ':').data[0] - '0';
    rule->format = sasl_take_field(&text, ']');
    if (sasl_skip(&text, "("))
        rule->match = sasl_take_field(&text, ')');
    if (sasl_skip(&text, "s/")) {
        rule->from = sasl_take_field(&text, '/');
        rule->to = sasl_take_field(&text, '/');
        rule->is_global = sasl_skip(&text, "g");
    }
    sasl_skip(&text, "/");
    rule->change_case = sasl_skip(&text, "L") ? tolower : sasl_skip(&text, "U") ? toupper : NULL;
    return !slice_is_null(text) && text.length == 0;
}

static bool kerberos_rule_format(const struct kerberos_rule *rule, const struct kerberos_name *name, struct page *out)
{
    for (struct slice rest = rule->format;;) {
        struct slice literal = sasl_take_field(&rest, '$');
        page_add(out, "%.*s", SLICE_ARG(literal));
        if (slice_is_null(rest))
            return out->length < out->capacity;
        int index = rest.length > 0 ? rest.data[0] - '0' : -1;
        if (index < 0 || index > rule->component_count)
            return false;
        if (index <= name->component_count)
            page_add(out, "%.*s", SLICE_ARG(name->parts[index]));
        rest = slice_of(rest.data + 1, rest.length - 1);
    }
}

/* Writes the subject with the pattern replaced. Returns the number of replacements; negative: an error. */
static int kerberos_substitute(struct slice pattern, struct slice replacement, uint32_t options, const char *subject,
                               char out[SASL_NAME_SIZE])
{
    int error, count = -1;
    PCRE2_SIZE at, length = SASL_NAME_SIZE;
    uint32_t anchors = options & (PCRE2_ANCHORED | PCRE2_ENDANCHORED);
    char *text = java_pattern_translate(pattern);
    pcre2_code *code =
        text == NULL ? NULL : pcre2_compile((PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, anchors, &error, &at, NULL);
    OPENSSL_free(text);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    if (code != NULL && limits != NULL && pcre2_set_match_limit(limits, KERBEROS_MATCH_STEPS_MAX) == 0)
        count = pcre2_substitute(code, (PCRE2_SPTR)subject, PCRE2_ZERO_TERMINATED, 0,
                                 (options & ~anchors) | PCRE2_SUBSTITUTE_EXTENDED | PCRE2_SUBSTITUTE_UNSET_EMPTY, NULL,
                                 limits, replacement.data, replacement.length, (PCRE2_UCHAR *)out, &length);
    pcre2_match_context_free(limits);
    pcre2_code_free(code);
    return count;
}

static int kerberos_rule_matches(const struct kerberos_rule *rule, const char *subject)
{
    char ignored[SASL_NAME_SIZE];
    return slice_is_null(rule->match) ? 1
                                      : kerberos_substitute(rule->match, SLICE_LITERAL(""),
                                                            PCRE2_ANCHORED | PCRE2_ENDANCHORED, subject, ignored);
}

static bool kerberos_rule_replace(const struct kerberos_rule *rule, const char *subject, char out[SASL_NAME_SIZE])
{
    if (!slice_is_null(rule->from))
        return kerberos_substitute(rule->from, rule->to, rule->is_global ? PCRE2_SUBSTITUTE_GLOBAL : 0, subject, out) >=
               0;
    memcpy(out, subject, strlen(subject) + 1);
    return true;
}

static enum kerberos_outcome kerberos_rule_apply(const struct kerberos_rule *rule, const struct kerberos_name *name,
                                                 const char *default_realm, char user[SASL_NAME_SIZE])
{
    char subject[SASL_NAME_SIZE];
    if (rule->component_count == 0) {
        page_add(&(struct page){user, 0, SASL_NAME_SIZE}, "%.*s", SLICE_ARG(name->parts[1]));
        return slice_equal_string(name->parts[0], default_realm) ? KERBEROS_MAPPED : KERBEROS_NO_MATCH;
    }
    if (rule->component_count != name->component_count)
        return KERBEROS_NO_MATCH;
    if (!kerberos_rule_format(rule, name, &(struct page){subject, 0, sizeof subject}))
        return KERBEROS_ERROR;
    int match_count = kerberos_rule_matches(rule, subject);
    if (match_count == 0)
        return KERBEROS_NO_MATCH;
    if (match_count < 0 || !kerberos_rule_replace(rule, subject, user))
        return KERBEROS_ERROR;
    for (char *c = user; rule->change_case != NULL && *c != '\0'; c++)
        *c = (char)rule->change_case((unsigned char)*c);
    return KERBEROS_MAPPED;
}

struct slice kerberos_rules_find_invalid(const char *rules)
{
    static const struct kerberos_name nobody = {.component_count = -1};
    for (struct slice rest = slice_from_string(rules); !slice_is_null(rest);) {
        struct slice text = slice_trim(sasl_take_field(&rest, ','));
        struct kerberos_rule rule;
        char out[SASL_NAME_SIZE];
        if (!kerberos_rule_parse(text, &rule) ||
            (rule.component_count > 0 && !kerberos_rule_format(&rule, &nobody, &(struct page){out, 0, sizeof out})) ||
            kerberos_rule_matches(&rule, "") < 0 || !kerberos_rule_replace(&rule, "", out))
            return text;
    }
    return SLICE_NULL;
}

/* A backslash would escape a separator, so that the parts were not those that the KDC means. */
static bool kerberos_name_parse(const char *principal, struct kerberos_name *name)
{
    name->parts[0] = slice_from_string(principal);
    struct slice components = sasl_take_field(&name->parts[0], '@');
    for (name->component_count = 0; !slice_is_null(components) && name->component_count < KERBEROS_COMPONENTS_MAX;)
        name->parts[++name->component_count] = sasl_take_field(&components, '/');
    return slice_is_null(components) && name->parts[0].length > 0 && strlen(principal) < SASL_NAME_SIZE &&
           strchr(principal, '\\') == NULL;
}

bool kerberos_rules_apply(const char *rules, const char *default_realm, const char *principal,
                          struct sasl_result *result)
{
    enum kerberos_outcome outcome = KERBEROS_NO_MATCH;
    struct kerberos_name name;
    struct kerberos_rule rule;
    char user[SASL_NAME_SIZE];
    if (!kerberos_name_parse(principal, &name))
        return false;
    for (struct slice rest = slice_from_string(rules); !slice_is_null(rest) && outcome == KERBEROS_NO_MATCH;)
        outcome = kerberos_rule_parse(slice_trim(sasl_take_field(&rest, ',')), &rule)
                      ? kerberos_rule_apply(&rule, &name, default_realm, user)
                      : KERBEROS_ERROR;
    return outcome == KERBEROS_MAPPED && strpbrk(user, "/@") == NULL && sasl_set_user(result, slice_from_string(user));
}
