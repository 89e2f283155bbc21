/* net/tools/cli/security/secure.h -- writes everything that a new cluster needs for TLS, logins and ACLs into one
 * directory.
 *
 *   ca.pem, ca.key         the certificate authority
 *   admin.password         of the SCRAM user admin, a super user
 *   admin.properties       the client properties of that user
 *   prometheus.password    of the SCRAM user prometheus
 *   prometheus.yml         a configuration of Prometheus that scrapes all nodes as that user
 *   node-HOST.properties   one node's listeners, key and certificate, and the options of its start
 *
 * A file that exists is kept and used, so a second run adds nodes, or renews a node whose file was deleted.
 *
 * Blocks. Memory: the arena of the command. Errors are printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_SECURITY_SECURE_H
#define RINGMAIN_NET_TOOLS_CLI_SECURITY_SECURE_H

#include "net/tools/cli/cli.h"
#include "net/start/bootstrap/bootstrap.h"

/* Begins the line of a node file from which `ringmain setup` takes --cluster or --join. */
#define SECURE_OPTIONS_PREFIX "# Start options: "

enum { SECURE_DAYS = 825 }; /* the longest that Apple's TLS clients accept */

struct secure_plan {
    const char *directory;
    const char *hosts;   /* the argument of `ringmain start --cluster` */
    const char *brokers; /* the hosts that start with --join; may be NULL */
    int days;
    bool is_quiet; /* the files are not listed on standard output */
};

bool secure_write(struct cli *cli, const struct secure_plan *plan) MUST_CHECK;
/* The path of a node's file. NULL: out of memory. */
const char *secure_node_file(struct arena *arena, const char *directory, const struct bootstrap_host *host);

#endif
