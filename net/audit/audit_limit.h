/* net/audit/audit_limit.h -- bounds the bytes that clients without any right can add to the audit log.
 *
 * Each source, such as the denials of one principal, may write AUDIT_LIMIT_BURST_BYTES at once and then
 * AUDIT_LIMIT_BYTES_PER_S. Its further entries are only counted. So one source neither fills the log nor hides the
 * others. When all places are in use, the further sources of a kind share one without a name.
 *
 * Pure; one shard. Memory: the struct, which starts zeroed.
 */
#ifndef RINGMAIN_NET_AUDIT_AUDIT_LIMIT_H
#define RINGMAIN_NET_AUDIT_AUDIT_LIMIT_H

#include "core/json/json_write.h"

enum {
    AUDIT_LIMIT_BURST_BYTES = 256 << 10,
    AUDIT_LIMIT_BYTES_PER_S = 512,
    AUDIT_LIMIT_NAMED_SOURCES = 16,
    AUDIT_LIMIT_NAME_BYTES = 256,
};

enum audit_kind { AUDIT_DENIALS, AUDIT_FAILED_LOGINS, AUDIT_OPEN_READS, AUDIT_KINDS };

struct audit_source {
    uint64_t omitted_count;
    int64_t _repaid_ns; /* when its whole burst is available again */
    enum audit_kind _kind;
    size_t _name_length; /* 0: it has no name */
    uint8_t _name[AUDIT_LIMIT_NAME_BYTES];
};

struct audit_limit {
    struct audit_source sources[AUDIT_KINDS + AUDIT_LIMIT_NAMED_SOURCES]; /* those without a name come first */
};

/* user: may be empty. */
struct audit_source *audit_limit_find(struct audit_limit *limit, enum audit_kind kind, struct slice user,
                                      int64_t now_ns);
bool audit_source_may_write(const struct audit_source *source, int64_t now_ns);
void audit_source_charge(struct audit_source *source, size_t bytes, int64_t now_ns);
/* Adds the fields of an `omitted` line to an open object. */
void audit_source_write(const struct audit_source *source, struct json_writer *json);

#endif
