/* net/tools/cli/schema/options.h -- the options of the commands that use a schema registry. It follows cli.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_SCHEMA_OPTIONS_H
#define RINGMAIN_NET_TOOLS_CLI_SCHEMA_OPTIONS_H

#include "io/base/buffer.h"
#include "net/tools/cli/cli.h"
#include "net/client/registry_encoder.h"

/* Zero-initialize it. */
struct cli_registry {
    struct registry_options options;
    const char *ca_file;
    struct registry_client *client; /* after cli_registry_open */
    struct buffer _pem;
    bool _is_chosen; /* $SCHEMA_REGISTRY_URL has been considered */
};

struct cli_encoding {
    bool uses_topic_subjects;
    const char *subjects[FRAME_PART_COUNT], *ids[FRAME_PART_COUNT], *messages[FRAME_PART_COUNT];
};

/* clang-format off */
#define CLI_REGISTRY_OPTIONS(registry)                                                                                 \
    {"--schema-registry", "URL", "Use this schema registry, not the cluster's (default $SCHEMA_REGISTRY_URL).",        \
     .texts = &(registry).options.url},                                                                                \
    {"--schema-context", "NAME", "Use the subjects and ids of this context of the registry; . is the default one.",    \
     .texts = &(registry).options.schema_context},                                                                     \
    {"--schema-registry-ca", "FILE", "Trust these certificate authorities for that URL.", .texts = &(registry).ca_file}

#define CLI_PART_OPTIONS(encoding, name, part)                                                                         \
    {"--" name "-subject", "SUBJECT", "Encode " name "s with the latest schema of this subject.",                      \
     .texts = &(encoding).subjects[part]},                                                                             \
    {"--" name "-schema-id", "ID", "Encode " name "s with this schema.", .texts = &(encoding).ids[part]},              \
    {"--" name "-message", "NAME", "Encode " name "s as the Protobuf message with this full name, not the first.",     \
     .texts = &(encoding).messages[part]}

#define CLI_ENCODING_OPTIONS(encoding)                                                                                 \
    {"--encode", NULL, "Encode JSON with the latest schemas of TOPIC-value and, if it exists, TOPIC-key.",             \
     .flag = &(encoding).uses_topic_subjects},                                                                         \
    CLI_PART_OPTIONS(encoding, "value", FRAME_VALUE), CLI_PART_OPTIONS(encoding, "key", FRAME_KEY)
/* clang-format on */

const char *cli_registry_url(const struct cli_registry *registry); /* NULL: it is the cluster's own */
/* After cli_connect, lets the profile fill in the URL. cli_registry_open does that too. False: as there. */
bool cli_registry_use_profile(struct cli_registry *registry, struct cli *cli);
/* After cli_connect. False: the error has been printed. Close it in any case, before cli_disconnect. */
bool cli_registry_open(struct cli_registry *registry, struct cli *cli);
void cli_registry_close(struct cli_registry *registry);
/* False: the error has been printed. */
bool cli_encoding_read(const struct cli_encoding *encoding, struct registry_encoder encoders[FRAME_PART_COUNT]);

/* A whole text file (io/base/text_file.h), followed by a NUL that `length` does not count; the path - is standard
 * input. False: as above. */
bool cli_read_text(const char *path, struct buffer *text);

#endif
