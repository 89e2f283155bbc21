/* net/handlers/message_fields.h -- reads and fills decoded messages of any API through their schemas
 * (core/wire/wire.h), for code that treats all APIs alike. It relies on the few names that Kafka's schemas use for a
 * resource, a partition and an error. Pure.
 */
#ifndef RINGMAIN_NET_HANDLERS_MESSAGE_FIELDS_H
#define RINGMAIN_NET_HANDLERS_MESSAGE_FIELDS_H

#include "core/wire/wire.h"

/* A message, or an element of one of its lists. */
struct message_node {
    const struct wire_struct *of; /* NULL: a plain value of `type` */
    enum wire_type type;
    int16_t version;
    void *at;
};

/* A field of a message ("topics"), or of each element of one of its lists ("groups.topics"). */
struct message_path {
    const struct wire_field *outer; /* NULL for the former */
    const struct wire_field *field;
};

struct message_node message_root(const struct wire_schema *schema, int16_t version, void *message);
struct message_path message_path_of(const struct wire_struct *root, const char *text); /* asserts that it exists */
/* The nodes that have the path's field: the root alone, or the elements of the outer list. */
int32_t message_parent_count(struct message_node root, struct message_path path);
struct message_node message_parent(struct message_node root, struct message_path path, int32_t index);

/* NULL: this version has no such field. */
const struct wire_field *message_field(struct message_node node, const char *name);
void *message_value(struct message_node node, const struct wire_field *field);
size_t message_element_size(const struct wire_field *list);
struct message_node message_element(struct message_node parent, const struct wire_field *list, int32_t index);

struct slice message_name(struct message_node node);    /* of its topic, group or other resource; null: it has none */
struct uuid message_topic_id(struct message_node node); /* zero: it has none */
int16_t message_error(struct message_node node);        /* its own error code; NONE also where it has no such field */

/* Gives a response, or a part of one, this error code and its text. False: it has no error code in this version. */
bool message_set_error(struct message_node node, int16_t error);
/* Makes `to`, an element of a response, the error result for `from`, an element of the request: it gets the same name,
 * and the error either itself or in each of the same partitions. name: in place of from's, or null. False: no memory.
 * */
bool message_mirror_error(struct arena *arena, struct message_node from, struct message_node to, struct slice name,
                          int16_t error) MUST_CHECK;

#endif
