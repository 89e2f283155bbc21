/* net/tools/rest/record.h -- records as the JSON of requests and responses.
 *
 * The embedded format says how a key or value is written in JSON. A JSON value is stored as it was sent, such as 1.10,
 * and a JSON key in its normal form. JSON null is Kafka's null, so a null value is a tombstone. Header values are
 * always base64.
 *
 * Memory: parsed records point into the JSON text or the arena. Errors: struct rest_problem.
 */
#ifndef RINGMAIN_NET_TOOLS_REST_RECORD_H
#define RINGMAIN_NET_TOOLS_REST_RECORD_H

#include "net/tools/rest/request.h"

enum rest_format { REST_BINARY, REST_JSON, REST_TEXT, REST_NO_FORMAT };

#define REST_NO_SCHEMAS "Schema formats are not supported: encode the records yourself and use the binary format."

struct rest_record {
    struct producer_record data;               /* timestamp_ms -1: it has none */
    int32_t partition;                         /* -1: any */
    enum rest_format key_format, value_format; /* in v3; REST_NO_FORMAT if that part was left out */
    struct json_span id;                       /* of an entry of a v3 batch */
    bool has_value;
};

enum rest_format rest_format_named(struct slice name);
enum rest_format rest_format_of_type(struct slice media_type); /* application/vnd.kafka.FORMAT.v2+json */
const char *rest_format_type(enum rest_format format);
bool rest_names_schema_format(struct slice text); /* it mentions Avro, Protobuf or JSON Schema */
/* The first format that an Accept header names. */
enum rest_format rest_format_accepted(struct slice accept);

struct rest_problem rest_parse_v2_record(struct json_span object, enum rest_format format, struct arena *arena,
                                         struct rest_record *record);
struct rest_problem rest_parse_v3_record(struct json_span object, struct arena *arena, struct rest_record *record);

/* NULL, or why the record cannot be written in that format; nothing has been written then. A key that is text but not
 * JSON is written as a string, since such keys are common beside JSON values. */
const char *rest_write_record(struct json_writer *json, enum rest_format format, const struct reader_record *record);
/* The same, but such a record is written with `error`, and with its bytes as raw_key and raw_value. */
void rest_write_any_record(struct json_writer *json, enum rest_format format, const struct reader_record *record);

#endif
