/* net/handlers/pipeline.h -- the stages that every request passes, whatever its API and its origin.
 *
 *   a connection (net/conn/requests.c)  \
 *   an Envelope (cluster/envelope.c)     >  a request with a session (net/conn/session.h)
 *   this process (internal_request.c)   /
 *     -> pipeline_dispatch   the API's row in table.c; the version check; administration from a client that has
 *                            gone is dropped; the move to the control shard, if the row says so
 *     -> quotas_run          counts bytes and request time, if the cluster has quotas (net/broker/quotas.h)
 *     -> authorize_request   the row's ACL rules, if there is an authorizer (authorize.c)
 *     -> the row's handler   request_answer, request_drop or request_close (net/conn/request.c)
 *     -> request_complete    the completion hook, if there is one: throttle time and muting (net/conn/throttle.c)
 *     -> back to the origin
 *
 * An authorizer and a quota each attach by setting one function in broker->hooks (net/conn/request_hooks.h).
 */
#ifndef RINGMAIN_NET_HANDLERS_PIPELINE_H
#define RINGMAIN_NET_HANDLERS_PIPELINE_H

#include "net/conn/request.h"

/* On a data shard; a request from an Envelope on the control shard. */
void pipeline_dispatch(struct request *request);

#endif
