/* core/controller/quotas.h -- AlterClientQuotas and DescribeClientQuotas (KIP-546).
 *
 * Pure; memory and errors as in controller.h. An entity with an error gets none of its changes.
 * Kafka: ClientQuotaControlManager and ClientQuotasImage, whose messages the tools print.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_QUOTAS_H
#define RINGMAIN_CORE_CONTROLLER_QUOTAS_H

#include "core/controller/controller.h"

/* Knows whether the name of an `ip` entity is an address or a host that has one. */
struct controller_hosts {
    bool (*resolves)(struct controller_hosts *hosts, struct slice name);
};

enum err controller_alter_client_quotas(struct controller *controller, struct controller_hosts *hosts,
                                        const struct alter_client_quotas_request *request,
                                        struct alter_client_quotas_response *response) MUST_CHECK;
/* Reads only, so any shard may call it with its image. The response points into the image. */
enum err controller_describe_client_quotas(const struct image *image, struct arena *arena,
                                           const struct describe_client_quotas_request *request,
                                           struct describe_client_quotas_response *response) MUST_CHECK;

#endif
