/* net/tools/cli/records/consume_share.h -- `ringmain consume TOPIC... --share GROUP`: reads topics as a queue. */
#ifndef RINGMAIN_NET_TOOLS_CLI_RECORDS_CONSUME_SHARE_H
#define RINGMAIN_NET_TOOLS_CLI_RECORDS_CONSUME_SHARE_H

#include "core/share/window.h"
#include "net/tools/cli/records/consumer.h"

/* Until --count, --exit or a signal ends it. False: the error has been printed. */
bool consume_share(struct consumer *consumer, const char *group, enum share_acknowledge_type type);

#endif
