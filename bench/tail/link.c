/* A blocking connection to one broker. */
#include "bench/tail/tail.h"
#include "core/wire/error.h"
#include "io/real/mem_real.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

enum { FRAME_MAX_BYTES = 64 << 20, MEMORY_MAX_BYTES = 256 << 20 };

void tail_link_open(struct tail_link *link, const struct tail_broker *broker)
{
    struct mem *mem = mem_real_open(MEMORY_MAX_BYTES);
    link->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (mem == NULL || link->fd < 0)
        load_fail("Out of memory or file descriptors");
    setsockopt(link->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(link->fd, IPPROTO_TCP, TCP_CONGESTION, "reno", sizeof "reno"); /* BBR paces on loopback */
    if (connect(link->fd, (const struct sockaddr *)&broker->address, sizeof broker->address) != 0)
        load_fail("Cannot connect to a broker: %s", strerror(errno));
    wire_writer_init(&link->request, mem);
    arena_init(&link->arena, mem, MEMORY_MAX_BYTES);
    link->frame = load_alloc(FRAME_MAX_BYTES);
}

void tail_link_send(struct tail_link *link, int16_t api_key, const struct wire_schema *schema, int16_t version,
                    const void *request)
{
    const struct wire_request_header header = {
        .api_key = api_key, .version = version, .client_id = SLICE_LITERAL("tail")};
    struct wire_writer *writer = &link->request;
    wire_writer_clear(writer);
    wire_put_i32(writer, 0);
    wire_put_request_header(writer, &header);
    if (wire_encode(schema, version, request, writer) != ERR_OK)
        load_fail("A request cannot be encoded");
    put_i32(writer->data, (int32_t)writer->length - 4);
    if (send(link->fd, writer->data, writer->length, MSG_NOSIGNAL) != (ssize_t)writer->length)
        load_fail("A broker has closed the connection");
}

static void tail_link_read(const struct tail_link *link, int32_t length)
{
    if (length < 4 || length > FRAME_MAX_BYTES)
        load_fail("A response has %d bytes", length);
    if (recv(link->fd, link->frame, (size_t)length, MSG_WAITALL) != length)
        load_fail("A broker has closed the connection");
}

void tail_link_receive(struct tail_link *link, const struct wire_schema *schema, int16_t version, void *response)
{
    size_t consumed;
    tail_link_read(link, 4);
    int32_t length = get_i32(link->frame);
    tail_link_read(link, length);
    arena_reset(&link->arena);
    struct slice body = slice_of(link->frame + 4, (size_t)length - 4);
    if (wire_decode(schema, version, body, &link->arena, response, &consumed) != ERR_OK)
        load_fail("A response cannot be decoded");
}

void tail_require_success(const char *what, int16_t error_code)
{
    if (error_code != KAFKA_ERROR_NONE)
        load_fail("%s has failed with %s", what, kafka_error_name(error_code));
}
