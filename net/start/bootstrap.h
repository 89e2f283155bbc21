/* net/start/bootstrap.h -- `ringmain start --cluster HOST,HOST,HOST` and `--join HOST:PORT`: what a node needs to know
 * of a cluster, without a file.
 *
 *   --cluster  the same list on every machine. Its hosts are the controllers and the first brokers, numbered as they
 *              stand there; the cluster's id follows from the list.
 *   --join     one more broker: a broker of the cluster tells the cluster's id, its controllers and which number is
 *              free. Kept in `joined.properties`, so that a later start does without that broker.
 *
 * Settings that somebody has chosen stay. Blocks. Memory: the arena.
 */
#ifndef RINGMAIN_NET_START_BOOTSTRAP_H
#define RINGMAIN_NET_START_BOOTSTRAP_H

#include "core/config/config.h"
#include "io/reactor/io.h"

struct bootstrap {
    const char *cluster, *join; /* as typed; NULL: not asked for */
    const char *cluster_id;     /* NULL: not known */
    /* What a broker has told: */
    const char *voters, *servers; /* controller.quorum.voters or .bootstrap.servers */
    const char *listener;         /* of the controllers */
    int32_t free_id;
    char why[512]; /* no broker has answered */
};

/* --join: asks. Before any other machine is open. */
void bootstrap_ask(struct bootstrap *bootstrap, struct arena *arena);
/* Adds what follows to the settings. */
enum err bootstrap_settle(struct bootstrap *bootstrap, struct io *io, struct arena *arena,
                          struct config_settings *settings, struct config_problems *problems) MUST_CHECK;
/* The directories of a new node get their identity. False: said why; also of a node whose configuration names others
 * and that nobody has formatted. */
bool bootstrap_format(const struct bootstrap *bootstrap, struct io *io, struct arena *arena,
                      const struct broker_config *config) MUST_CHECK;

#endif
