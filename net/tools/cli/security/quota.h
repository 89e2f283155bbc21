/* net/tools/cli/security/quota.h -- client quotas in responses, text and JSON documents. */
#ifndef RINGMAIN_NET_TOOLS_CLI_SECURITY_QUOTA_H
#define RINGMAIN_NET_TOOLS_CLI_SECURITY_QUOTA_H

#include "core/meta/quotas.h"
#include "net/tools/cli/cli.h"

/* Parts of an unknown type are left out. */
struct quota_entity quota_entity_of(const struct client_quota_record_entity *parts, int32_t count);
void quota_print_entity(const struct quota_entity *entity);        /* "user=alice client-id=<default>" */
struct json *quota_json_entity(const struct quota_entity *entity); /* the default entity has the name null */
struct json *quota_json_number(double value);

#endif
