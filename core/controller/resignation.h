/* core/controller/resignation.h -- how a leader asks to be replaced (docs/decisions/handover.md).
 *
 * It sends AlterPartition with its current ISR, and this value in place of its own broker epoch. The controller removes
 * it from the ISR, elects another member and responds with NEW_LEADER_ELECTED. The response is INELIGIBLE_REPLICA if
 * fewer than min.insync.replicas members would remain. Controllers of Apache Kafka and of earlier releases give the
 * same response, because they take the value for a stale epoch.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_RESIGNATION_H
#define RINGMAIN_CORE_CONTROLLER_RESIGNATION_H

enum { CONTROLLER_LEADER_RESIGNS = -2 };

#endif
