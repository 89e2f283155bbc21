/* net/handlers/cluster/loggers.h -- the BROKER_LOGGER resource of the configuration APIs (KIP-412).
 *
 * A node has one logger, `root`, whose level is the node's log level (net/broker/log_level.h). A change applies to the
 * node that receives it, and is neither forwarded nor stored. TRACE stands for DEBUG, and FATAL for ERROR.
 *
 * Core: any shard to describe, the control shard to alter. Memory: the request's arena.
 * Rules: Kafka's RuntimeLoggerManager and ConfigHelper.
 */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_LOGGERS_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_LOGGERS_H

#include "core/wire/messages.h"
#include "net/conn/request.h"

/* Replaces the results for loggers in a response that has one for each resource. False: no memory. */
bool loggers_describe(struct request *request, const struct describe_configs_request *decoded,
                      struct describe_configs_response *response) MUST_CHECK;
/* False: the request has been finished. Otherwise its loggers have been changed and removed from request->body, and
 * request->filter adds their results to the response. */
bool loggers_alter(struct request *request) MUST_CHECK;

#endif
