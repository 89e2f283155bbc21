/* net/audit/audit_entry.h -- one decision of the authorizer: whether the audit log selects it, and its JSON fields.
 *
 * Threads: any. Memory: the writer's. Text that a client has chosen is truncated, so a line has a bounded length.
 */
#ifndef RINGMAIN_NET_AUDIT_AUDIT_ENTRY_H
#define RINGMAIN_NET_AUDIT_AUDIT_ENTRY_H

#include "core/config/config.h"
#include "core/json/json_write.h"
#include "net/conn/request.h"

struct audit_entry {
    const struct request *request; /* without an API if it is the console's */
    const struct broker_config *config;
    const struct acl_action *action;
    bool is_allowed;
    const char *rule;
    const struct acl_binding *acl; /* the one that decided, or NULL */
    const char *command;           /* of bounded length; NULL: the API says what is done */
};

bool audit_entry_is_selected(const struct audit_entry *entry);
/* These two add fields to an open object. */
void audit_entry_write(const struct audit_entry *entry, struct json_writer *json);
void audit_selection_write(const struct broker_config *config, struct json_writer *json);
uint64_t audit_selection_hash(const struct broker_config *config);

#endif
