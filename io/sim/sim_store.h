/* io/sim/sim_store.h -- the object store that all simulated nodes reach through io/reactor/http.h.
 *
 * It models one S3 bucket, addressed in path style: PUT, GET with a range, DELETE and ListObjectsV2. It checks the
 * bucket's name, the access key id, the request's date and the CRC-32C, but not the signature. A request takes effect
 * at one instant between its start and its response. A PUT or DELETE that is canceled, or whose node crashes, may still
 * take effect later. The objects survive all crashes.
 *
 * Core: the simulation's thread. Everything may be called between events.
 */
#ifndef RINGMAIN_IO_SIM_SIM_STORE_H
#define RINGMAIN_IO_SIM_SIM_STORE_H

#include "io/reactor/http.h"
#include "io/sim/sim.h"

/* For struct s3_settings. The secret key may be any text. */
#define SIM_STORE_ENDPOINT   "http://store.invalid"
#define SIM_STORE_BUCKET     "bucket"
#define SIM_STORE_ACCESS_KEY "simulated"

struct sim_store_faults {
    int64_t delay_min_ns, delay_max_ns; /* of each direction; both 0: 0.5 to 5 ms */
    bool is_down;                       /* connections are refused */
    bool is_stalled;                    /* requests get no response */
    bool denies_missing;                /* the GET of a missing object gets status 403 */
    const char *get_refusal;            /* the code with which the GET of an existing object gets 403; NULL: none */
    const char *denied_prefix;          /* the PUT of a key with it gets status 403; NULL: none */
    /* Chances per million requests: */
    uint32_t error_ppm;         /* status 500 or 503 */
    uint32_t stall_ppm;         /* no response; the request may take effect, even after the client has given up */
    uint32_t lost_response_ppm; /* the request takes effect, then the connection is reset, possibly inside the body */
    uint32_t ignored_range_ppm; /* a ranged GET gets status 200 and the whole object */
    int page_keys;              /* of a listing; 0: 1000 */
};

struct sim_store_stats {
    uint64_t gets, puts, deletes, lists; /* that took effect */
    uint64_t get_bytes, put_bytes;
};

/* Called just before a request takes effect, inside an event: the place to check an invariant or to call sim_halt. The
 * key of a listing is empty. */
struct sim_store_watch {
    void (*before)(struct sim_store_watch *watch, struct sim_node *node, enum io_http_method method, const char *key);
};

struct sim_store_faults *sim_store_faults(struct sim *sim);
const struct sim_store_stats *sim_store_stats(struct sim *sim);
void sim_store_set_watch(struct sim *sim, struct sim_store_watch *watch); /* NULL: none */

int sim_store_count(struct sim *sim);
const char *sim_store_key(struct sim *sim, int index);        /* in ascending order */
struct slice sim_store_get(struct sim *sim, const char *key); /* null: no such object; valid until it changes */
void sim_store_put(struct sim *sim, const char *key, struct slice bytes);
void sim_store_delete(struct sim *sim, const char *key);

/* ---- for the rest of the simulator ---- */

enum err sim_http_start(struct io *io, struct io_http *http, const struct io_http_request *request);
void sim_http_cancel(struct io *io, struct io_http *http);
void sim_http_set_rate(struct io *io, int64_t bytes_per_second);
void sim_store_free(struct sim *sim);

#endif
