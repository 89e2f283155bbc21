/* core/controller/directories.h -- the records for log directories that have failed (KIP-858). Pure. */
#ifndef RINGMAIN_CORE_CONTROLLER_DIRECTORIES_H
#define RINGMAIN_CORE_CONTROLLER_DIRECTORIES_H

#include "core/controller/controller.h"

/* Removes them from the broker's registration, and their replicas from the ISRs. The last directory stays. */
enum err controller_lose_directories(struct controller *controller, const struct image_broker *broker,
                                     const struct uuid *lost, int32_t count) MUST_CHECK;

#endif
