/* io/sim/sim_bucket.h -- inside of the simulated object store: its objects, and its response to one request.
 * sim_store.c adds the network and the faults. */
#ifndef RINGMAIN_IO_SIM_SIM_BUCKET_H
#define RINGMAIN_IO_SIM_SIM_BUCKET_H

#include "io/sim/sim_store.h"

struct sim_object {
    char *key;
    uint8_t *data;
    size_t length;
    int64_t modified_ms;
};

struct sim_store {
    struct sim *sim;
    struct sim_object *objects; /* sorted by key */
    int count, capacity;
    struct sim_store_faults faults;
    struct sim_store_stats stats;
    struct sim_store_watch *watch;
    struct list exchanges;
    struct sim_pacing {
        uint64_t life;
        int64_t bytes_per_second, free_ns; /* a rate of 0: no limit */
    } * pacing;                            /* by node */
};

/* All of it is the simulator's memory, so that it outlives the node. */
struct sim_bucket_request {
    struct sim_node *node;
    enum io_http_method method;
    char *url, *headers; /* each header follows a newline */
    uint8_t *body;
    size_t body_bytes;
    bool ignores_range;
    struct io_http_response response;
    uint8_t *content; /* of a successful response; it has content_length bytes */
};

struct sim_store *sim_store_of(struct sim *sim);
void sim_bucket_serve(struct sim_store *store, struct sim_bucket_request *request);
void sim_bucket_refuse(struct sim_bucket_request *request, int status, const char *code);

#endif
