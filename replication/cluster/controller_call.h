/* replication/cluster/controller_call.h -- one request that the controller of this node executes.
 *
 *   request -> decide(): core/controller, on the latest image -> records -> metadata_change -> committed -> response
 *                  the records cannot be written         -> refuse() puts an error code into the response
 *                  they would exceed the metadata's budget -> the same, with POLICY_VIOLATION
 *                  another node is the active controller -> the response says NOT_CONTROLLER
 *
 * The response is built when the controller decides. It is released when the records are committed or applied, as
 * enum controller_response_time says. A decision without records waits for the records that it was based on.
 *
 * Core: control shard. Memory: the caller's arena. Rules: Kafka's QuorumController.ControllerWriteEvent.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_CONTROLLER_CALL_H
#define RINGMAIN_REPLICATION_CLUSTER_CONTROLLER_CALL_H

#include "core/controller/controller.h"
#include "core/controller/metadata_budget.h"
#include "core/wire/codes.h"
#include "core/wire/error.h"
#include "replication/cluster/node.h"

struct active_controller;
struct controller_call;

enum controller_response_time {
    RESPOND_WHEN_APPLIED,   /* by every shard: a client must find the change on the node that confirmed it */
    RESPOND_WHEN_COMMITTED, /* another node learns of the change from the metadata log */
    RESPOND_AT_ONCE,        /* unless there are records: a heartbeat must not wait for other changes */
};

/* `request` and `response` are the API's structs; the response starts as all zeros. */
struct controller_api {
    /* An error means that there is no memory to decide, and so no response. */
    enum err (*decide)(struct controller_call *call, struct controller *controller, const void *request,
                       void *response);
    /* Fails the items that were to be changed. Items that already have an error keep it. For most APIs this is
     * wire_fail_items. NULL: wire_set_codes. */
    void (*refuse)(const struct wire_struct *of, void *response, int16_t code, struct slice message);
    enum controller_response_time when;
    /* Optional. True: the client must send this request to another broker, so it is not forwarded. */
    bool (*is_misplaced)(const struct image *image, const void *request);
};

struct controller_call {
    void (*done)(struct controller_call *call); /* may run inside controller_call_start */
    const struct controller_api *api;
    struct active_controller *active;
    int16_t api_key, version;
    bool is_own;                                    /* from the broker in this process */
    bool is_forwarded;                              /* by another broker, for its client */
    const struct default_principal_data *principal; /* of the client; NULL if is_own */
    const char *client;                             /* its name for the log (client_name.h); NULL if is_own */
    struct controller_quota *quota;                 /* of the client; NULL: none */
    const void *request;
    void *response;      /* all zeros; may point into an image that is released after done() */
    struct arena *arena; /* takes everything else */
    enum err err;        /* in done(); ERR_NO_MEMORY: there is no response. ERR_NOT_LEADER: it says NOT_CONTROLLER */
    struct metadata_excess excess; /* in done(): the budget for which the request was refused, if any */
    bool _is_decided;
    int _validated_count;
    struct image *_image;
    struct image *_changed; /* the image with its records, if change_log.h has lines for them */
    struct metadata_change _change;
};
void controller_call_start(struct controller_call *call);

/* Instead of controller_call_start: builds a response in which every item fails with `code`. False: no memory. */
bool controller_call_refuse_all(struct controller_call *call, int16_t code, struct slice message) MUST_CHECK;
/* The same, but items that are invalid keep their own error. */
bool controller_call_refuse_valid(struct controller_call *call, int16_t code, struct slice message) MUST_CHECK;

/* For metadata_change.admit, where a client's request adds to the metadata. New partitions count for its user. */
struct metadata_excess controller_admit_change(struct active_controller *active, struct slice user,
                                               const struct image *before, const struct image *after);

/* Counts and logs the unclean elections among records that are about to be proposed. */
void controller_count_elections(const struct cluster_node *node, const struct meta_record *records, int count);

#endif
