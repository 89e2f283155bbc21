#include "io/reactor/http.h"

#include "io/reactor/backend.h"

void io_http_response_init(struct io_http_response *response)
{
    memset(response, 0, offsetof(struct io_http_response, error_body));
    response->content_length = response->range_pos = response->object_bytes = response->date_ms = -1;
}

enum err io_http_start(struct io *io, struct io_http *http, const struct io_http_request *request)
{
    ASSERT(http->_transfer == NULL && http->done != NULL && request->stall_ms > 0);
    return io->backend->http_start(io, http, request);
}

void io_http_cancel(struct io *io, struct io_http *http)
{
    if (http->_transfer != NULL)
        io->backend->http_cancel(io, http);
    http->_transfer = NULL;
}

void io_http_set_rate(struct io *io, int64_t bytes_per_second)
{
    ASSERT(bytes_per_second > 0);
    io->backend->http_set_rate(io, bytes_per_second);
}
