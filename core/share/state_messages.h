/* core/share/state_messages.h -- converts between struct share_request and the messages of the APIs 83 to 87.
 *
 * All ten messages list topics with their partitions, and a field of a partition has the same name wherever it occurs.
 * So one table of names serves them all, in both directions.
 *
 * Pure. Memory: messages are built in an arena and borrow the group id and the batches of the requests.
 */
#ifndef RINGMAIN_CORE_SHARE_STATE_MESSAGES_H
#define RINGMAIN_CORE_SHARE_STATE_MESSAGES_H

#include "core/share/state_request.h"
#include "core/wire/api.h"

const struct wire_api *share_action_api(enum share_action action);
enum share_action share_api_action(int16_t api_key);

/* A request or a response with a partition for each element of `items`. NULL: no memory. */
void *share_message_build(struct arena *arena, const struct wire_schema *schema, const struct share_request *items,
                          int32_t count);
/* The reverse: a struct for each partition of the message, with the fields that it has. NULL: no memory. */
struct share_request *share_message_parse(struct arena *arena, const struct wire_schema *schema, const void *message,
                                          int32_t *count);

#endif
