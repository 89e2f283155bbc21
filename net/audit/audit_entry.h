/* net/audit/audit_entry.h -- one decision of the authorizer: whether the audit log selects it, and its JSON fields.
 *
 * Threads: any. Memory: the writer's. Text that a client has chosen is truncated, so a line has a bounded length.
 */
#ifndef RINGMAIN_NET_AUDIT_AUDIT_ENTRY_H
#define RINGMAIN_NET_AUDIT_AUDIT_ENTRY_H

#include "core/config/config.h"
#include "core/json/json_write.h"
#include "net/conn/request.h"

enum { AUDIT_TEXT_BYTES_MAX = 1024 };

struct audit_entry {
    const struct request *request; /* without an API if it is the console's */
    const struct broker_config *config;
    const struct acl_action *action;
    bool is_allowed;
    const char *rule;
    const struct acl_binding *acl; /* the one that decided, or NULL */
    const char *command;           /* of bounded length; NULL: the API says what is done */
    bool needs_no_right;           /* anybody can cause it, although it is allowed */
};

bool audit_entry_is_selected(const struct audit_entry *entry);
bool audit_login_is_selected(const struct broker_config *config);
/* Escapes U+2028 and U+2029 behind this position. JSON allows them, but some readers end a line there. */
void audit_escape_separators(struct json_writer *json, size_t from_pos);
/* These add fields to an open object. */
void audit_login_write(const struct broker_config *config, const struct login_failure *failure,
                       struct json_writer *json);
void audit_entry_write(const struct audit_entry *entry, struct json_writer *json);
void audit_action_write(const struct acl_action *action, struct json_writer *json); /* all but its name */
void audit_selection_write(const struct broker_config *config, struct json_writer *json);
uint64_t audit_selection_hash(const struct broker_config *config);

#endif
