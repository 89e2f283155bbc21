#include "net/tools/cli/schema/options.h"

#include "io/base/text_file.h"
#include "net/tools/cli/profile/choice.h"

#include <stdlib.h>

enum { CLI_PEM_MAX_BYTES = 8 << 20, CLI_READ_BYTES = 64 << 10 };

const char *cli_registry_url(const struct cli_registry *registry)
{
    bool has_url = registry->options.url != NULL || registry->_is_chosen;
    const char *url = has_url ? registry->options.url : getenv("SCHEMA_REGISTRY_URL");
    return url == NULL || url[0] == '\0' ? NULL : url;
}

bool cli_registry_use_profile(struct cli_registry *registry, struct cli *cli)
{
    struct profile_registry chosen;
    if ((cli->used_profile == NULL && !profile_is_named(cli)) || registry->options.url != NULL || registry->_is_chosen)
        return true;
    if (!profile_choose_registry(cli, &chosen))
        return false;
    registry->_is_chosen = true;
    registry->options.url = chosen.url;
    registry->options.trusted_pem = chosen.trusted_pem;
    registry->ca_file = registry->ca_file != NULL ? registry->ca_file : chosen.ca_file;
    return true;
}

bool cli_registry_open(struct cli_registry *registry, struct cli *cli)
{
    struct registry_options *options = &registry->options;
    const char *why;
    if (!cli_registry_use_profile(registry, cli))
        return false;
    options->url = cli_registry_url(registry);
    options->client = &cli->client;
    buffer_init(&registry->_pem, cli->client.mem, CLI_PEM_MAX_BYTES);
    if (options->url != NULL && registry->ca_file != NULL && !cli_read_text(registry->ca_file, &registry->_pem))
        return false;
    if (registry->_pem.data != NULL)
        options->trusted_pem = (const char *)registry->_pem.data;
    registry->client = registry_client_open(cli->client.mem, options, &why);
    if (registry->client != NULL)
        return true;
    return options->url == NULL ? cli_out_of_memory() : cli_error("Cannot use the schema registry: %s.", why);
}

void cli_registry_close(struct cli_registry *registry)
{
    registry_client_close(registry->client);
    if (registry->_pem.mem != NULL)
        buffer_fini(&registry->_pem);
}

bool cli_encoding_read(const struct cli_encoding *encoding, struct registry_encoder encoders[FRAME_PART_COUNT])
{
    for (enum frame_part part = FRAME_KEY; part < FRAME_PART_COUNT; part++) {
        struct registry_encoder *encoder = &encoders[part];
        const char *name = registry_part_name(part);
        *encoder = (struct registry_encoder){.selector.subject = slice_from_string(encoding->subjects[part]),
                                             .selector.has_id = encoding->ids[part] != NULL,
                                             .message = slice_from_string(encoding->messages[part])};
        if (!cli_number_in(part == FRAME_KEY ? "--key-schema-id" : "--value-schema-id", encoding->ids[part], 0,
                           INT32_MAX, &encoder->selector.id))
            return false;
        if (encoding->subjects[part] != NULL && encoding->subjects[part][0] == '\0')
            return cli_error("--%s-subject must not be empty.", name);
        if (encoding->messages[part] != NULL && !encoding->uses_topic_subjects && !registry_encoder_is_named(encoder))
            return cli_error("--%s-message needs --encode, --%s-subject or --%s-schema-id.", name, name, name);
    }
    return true;
}

static bool cli_read_all(FILE *file, const char *name, struct buffer *text)
{
    uint8_t bytes[CLI_READ_BYTES];
    const char *why;
    for (size_t got = 1; got > 0 && !text->failed;) {
        if (!console_read(file, bytes, sizeof bytes, &got, &why))
            return cli_error("Cannot read %s: %s.", name, why);
        buffer_append(text, got > 0 ? slice_of(bytes, got) : slice_of("", 1));
    }
    if (text->failed)
        return cli_error("Cannot read %s: it does not fit into %zu MiB.", name, text->limit >> 20);
    struct slice content = text_file_skip_mark(slice_of(text->data, text->length - 1));
    const char *problem = text_file_problem(content);
    if (problem != NULL)
        return cli_error("Cannot read %s: %s.", name, problem);
    memmove(text->data, content.data, content.length + 1);
    text->length = content.length;
    text_file_convert_line_ends((char *)text->data, text->length);
    return true;
}

bool cli_read_text(const char *path, struct buffer *text)
{
    if (strcmp(path, "-") == 0)
        return cli_read_all(stdin, "standard input", text);
    FILE *file = cli_open_file(path);
    if (file == NULL)
        return false;
    bool is_read = cli_read_all(file, path, text);
    cli_close_file(file);
    return is_read;
}
