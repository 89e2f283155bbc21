#include "net/tools/cli/apply/doubts.h"

#include "core/meta/acl_host.h"
#include "core/registry/store/store.h"
#include "core/wire/text.h"
#include "io/base/prefix.h"
#include "io/base/utf8.h"
#include "io/base/words.h"
#include "net/tools/cli/apply/inventory.h"

#include <ctype.h>

enum { DOUBTS_SHOWN_BYTES = 256, DOUBTS_TOPIC_BYTES_MAX = 249 };

static bool doubts_has(struct slice text, const char *part)
{
    return text.length > 0 && memmem(text.data, text.length, part, strlen(part)) != NULL;
}

/* Always true. */
static bool doubts_set(char why[WHY_SIZE], const char *key, struct slice value, const char *reason)
{
    char shown[DOUBTS_SHOWN_BYTES];
    why_set(why, "The %s '%s' %s.", key, text_printable(value, shown, sizeof shown), reason);
    return true;
}

/* Besides control characters, these come along when a name is copied from a web page or a document. */
static bool doubts_is_invisible(uint32_t code)
{
    return utf8_is_control(code) || code == 0xa0 || code == 0xad || (code >= 0x2000 && code <= 0x200b) ||
           code == 0x200e || code == 0x200f || (code >= 0x2028 && code <= 0x202f) || code == 0x2060 || code == 0xfeff;
}

/* These three return NULL, or the rest of a sentence about the name. */
static const char *doubts_about_spaces(struct slice name)
{
    if (name.length == 0)
        return "has no name";
    if (doubts_has(name, "\n"))
        return "has a line feed. After > or |, YAML ends the text with one, so write >- instead";
    for (const uint8_t *at = name.data, *end = at + name.length; at < end;) {
        uint32_t code;
        size_t length = utf8_decode(at, end, &code);
        if (length == 0 || doubts_is_invisible(code))
            return "has an invisible character";
        at += length;
    }
    return name.data[0] == ' ' || name.data[name.length - 1] == ' ' ? "has a space before or after the name" : NULL;
}

/* A certificate's subject has commas, and may have a *. */
static const char *doubts_about_name(struct slice name)
{
    const char *spaces = doubts_about_spaces(name);
    bool is_subject = doubts_has(name, "=");
    if (spaces != NULL)
        return spaces;
    if (doubts_has(name, ",") && !is_subject)
        return "is taken as one name. Write several as a list in brackets, or as several entries";
    if (doubts_has(name, "*") && name.length > 1 && !is_subject)
        return "has a * that is not a wildcard. Only \"*\" alone is one, and a resource can have 'patternType: "
               "prefixed'";
    return NULL;
}

static const char *doubts_about_user(struct slice name)
{
    if (doubts_has(name, "User:"))
        return "is taken as one name that includes 'User:'";
    for (size_t i = 1; doubts_has(name, "=") && i + 1 < name.length; i++)
        if (name.data[i] == ',' && name.data[i + 1] == ' ' && name.data[i - 1] != '\\')
            return "matches no certificate, whose subject has no space after a comma";
    return doubts_about_name(name);
}

bool doubts_of_name(const char *key, struct slice name, char why[WHY_SIZE])
{
    const char *reason = strcmp(key, "user") == 0 ? doubts_about_user(name) : doubts_about_name(name);
    return reason != NULL && doubts_set(why, key, name, reason);
}

/* ---- ACLs -------------------------------------------------------------------------------------------------------- */

static bool doubts_is_topic_name(struct slice name)
{
    for (size_t i = 0; i < name.length; i++)
        if (!isalnum(name.data[i]) && memchr("._-", name.data[i], 3) == NULL)
            return false;
    return name.length <= DOUBTS_TOPIC_BYTES_MAX;
}

static const char *doubts_about_resource(const struct acl_binding *acl)
{
    struct slice name = acl->name;
    if (slice_equal_string(name, "*"))
        return acl->pattern == ACL_LITERAL ? NULL : "is not a wildcard with 'patternType: prefixed'";
    const char *reason = acl->resource == ACL_USER ? doubts_about_spaces(name) : doubts_about_name(name);
    if (reason != NULL)
        return reason;
    if (acl->resource == ACL_USER && !slice_starts_with(name, SLICE_LITERAL("User:")) &&
        !(acl->pattern == ACL_PREFIXED && slice_starts_with(SLICE_LITERAL("User:"), name)))
        return "needs its type, as in User:alice";
    if (acl->resource == ACL_TOPIC && !slice_starts_with(name, SLICE_LITERAL(REGISTRY_ACL_PREFIX)) &&
        !doubts_is_topic_name(name))
        return "matches no topic, whose name has at most 249 letters, digits, '.', '_' and '-'";
    return NULL;
}

static bool doubts_is_invalid(const struct acl_binding *acl, char why[WHY_SIZE])
{
    struct acl_network network;
    if (((acl_supported_operations(acl->resource) | 1U << ACL_ALL) >> acl->operation & 1) == 0)
        return !why_set(why, "The operation %s does not apply to '%s'.", acl_operation_name(acl->operation),
                        inventory_resource_keys[acl->resource]);
    return !slice_equal_string(acl->host, "*") && !acl_network_parse(acl->host, &network, why) &&
           doubts_set(why, "host", acl->host,
                      "would match no client. Give an IP address, a range such as 10.0.0.0/8, or \"*\"");
}

enum doubt doubts_of_acl(const struct acl_binding *acl, char why[WHY_SIZE])
{
    struct slice type = SLICE_NULL, user = SLICE_NULL;
    if (doubts_is_invalid(acl, why))
        return DOUBT_REFUSAL;
    bool is_user = acl_split_principal(acl->principal, &type, &user) && slice_equal_string(type, "User");
    bool is_misspelled = !is_user && words_equal(slice_trim(type), "User");
    const char *of_principal =
        is_misspelled ? "matches no client, because it does not begin with User:" : doubts_about_user(user);
    const char *of_resource = doubts_about_resource(acl);
    if (of_principal != NULL) {
        doubts_set(why, "principal", acl->principal, of_principal);
    } else if (of_resource != NULL) {
        doubts_set(why, inventory_resource_keys[acl->resource], acl->name, of_resource);
    } else if (!is_user) { /* a plugin of Apache Kafka can make other types */
        doubts_set(why, "principal", acl->principal, "matches no client, because the type of every principal is User");
        return DOUBT_WARNING;
    } else {
        return DOUBT_NONE;
    }
    return acl->permission == ACL_DENY ? DOUBT_REFUSAL : DOUBT_WARNING;
}
