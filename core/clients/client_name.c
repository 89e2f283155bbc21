#include "core/clients/client_name.h"

#include "core/wire/text.h"
#include "io/base/hash.h"
#include "io/reactor/diag.h"

#include <stdio.h>

static size_t client_name_add(char text[CLIENT_NAME_SIZE], size_t length, const char *key, struct slice value)
{
    char part[CLIENT_NAME_PART_SIZE];
    if (value.length == 0)
        return length;
    return length + (size_t)snprintf(text + length, CLIENT_NAME_SIZE - length, "%s%s=\"%s\"", length > 0 ? " " : "",
                                     key, text_quotable(value, part, sizeof part));
}

const char *client_name_format(struct client_name name, char text[CLIENT_NAME_SIZE])
{
    size_t length = 0;
    text[0] = '\0';
    if (name.address != NULL) {
        char peer[IO_ADDRESS_TEXT_SIZE];
        io_address_format(name.address, peer);
        length = (size_t)snprintf(text, CLIENT_NAME_SIZE, "peer=%s port=%u", peer, (unsigned)name.address->port);
    }
    length = client_name_add(text, length, "client", name.client_id);
    if (!slice_equal_string(name.user, "ANONYMOUS"))
        client_name_add(text, length, "user", name.user);
    return text;
}

void client_limit_log(struct io *io, const struct client_limit *limit, struct client_name name)
{
    static const struct diag_site site = {.message = "a limit was reached", .level = DIAG_WARN};
    /* Neither the port nor the client id counts, because a client may change both for each connection. */
    uint64_t client = hash_bytes(name.user.data, name.user.length, 0);
    if (name.address != NULL)
        client = hash_bytes(name.address->bytes, sizeof name.address->bytes, client);
    struct diag_subject subject = {.kind = (uint32_t)hash_bytes(limit->what, strlen(limit->what), 0),
                                   .thing = (uint32_t)client};
    if (!diag_hears(io, &site, subject))
        return;
    char text[CLIENT_NAME_SIZE];
    diag_say_of(io, &site, subject, "limit=\"%s\" setting=%s value=%lld action=\"%s\" %s", limit->what, limit->setting,
                (long long)limit->value, limit->action, client_name_format(name, text));
}
