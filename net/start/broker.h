/* net/start/broker.h -- a whole broker on the shards of a machine, real or simulated.
 *
 *   broker_boot (blocking, before the shards run): directories locked, metadata log replayed, image made
 *     -> shards run: image applied everywhere (logs open) -> listeners bind -> this broker registers -> ready()
 *   broker_stop (control shard): listeners close, requests finish -> logs flushed and closed -> metadata log closed
 *     -> stopped(): every shard's loop has been told to end
 *   broker_free (blocking, after the shards' loops have ended): markers of a clean stop, locks
 *
 * Core: boot and free outside the loops; stop and the callbacks on the control shard.
 * Memory: io_mem of the control shard; shards keep theirs. Errors: one line that says what to do.
 */
#ifndef RINGMAIN_NET_START_BROKER_H
#define RINGMAIN_NET_START_BROKER_H

#include "io/base/why.h"
#include "net/broker/shard.h"

struct broker_events {
    void (*ready)(struct broker_events *events, struct broker *broker);
    void (*failed)(struct broker_events *events, const char *why); /* before ready; the loops are ending */
    /* Set only while that part of the identity is provisional. The broker stops cleanly and can be started again. */
    void (*cluster_id_rejected)(struct broker_events *events, const char *why);
    void (*node_id_taken)(struct broker_events *events);
    /* May be NULL. The last step of an orderly stop. It is called repeatedly, and the loops end once it is true. */
    bool (*stop_ports)(struct broker_events *events);
};

struct broker_options {
    struct io *const *ios; /* data shards, then the control shard */
    int count;
    const struct config_settings *settings; /* outlive the broker, as config does */
    const struct config_settings *unresolved; /* the same before the config providers were applied; may be NULL */
    const struct broker_config *config;
    const char *own_name; /* told to clients of listeners that have no host; outlives the broker. NULL: localhost */
    const char *machine_name; /* for a controller listener without a host; outlives the broker. May be NULL. */
    const char *working_directory; /* outlives the broker. NULL: not known */
    int64_t descriptors;  /* that the process may have open; 0: not known */
    bool is_led_elsewhere; /* the controllers that it shall look for are other machines */
    int64_t dirty_room;   /* bytes of all shards that the kernel lets be dirty; 0: not known */
    char *(*environment)(const char *name); /* for the settings of S3; NULL: there are no variables */
    struct broker_events *events;
};

enum err broker_boot(const struct broker_options *options, struct broker **broker, char why[WHY_SIZE]) MUST_CHECK;
/* Before the broker is ready: once it is. Again: ends the loops at once, without waiting for anything. */
void broker_stop(struct broker *broker);
void broker_free(struct broker *broker);
/* The address that clients of a listener are told, from when the broker is ready. */
const char *broker_told_host(const struct broker *broker, int listener);
uint16_t broker_told_port(const struct broker *broker, int listener);
bool broker_stopped_cleanly(const struct broker *broker);

#endif
