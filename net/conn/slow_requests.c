#include "net/conn/slow_requests.h"

#include "core/metrics/slow_log.h"
#include "core/wire/text.h"
#include "net/conn/request_internal.h"

#include <stdio.h>

void slow_requests_note(struct conn_server *server, struct request *request, const struct metrics_road *times)
{
    struct slow_request slow = {.api_key = request->header.api_key, .version = request->header.version};
    slow_request_measure(&slow, times);
    if (!slow_requests_exceeds(server->config, slow.counted_ns))
        return;
    slow.wall_ms = io_wall_ms(server->io);
    slow.request_bytes = (uint32_t)request->_frame_size;
    slow.response_bytes = (uint32_t)wire_writer_total(request_response(request));
    text_quotable(request->header.client_id, slow.client_id, sizeof slow.client_id);
    text_quotable(request->session->principal.name, slow.principal, sizeof slow.principal);
    io_address_format(&request->session->peer, slow.address);
    if (slow.longest == METRIC_STAGE_REMOTE && request->waited_for != NULL)
        snprintf(slow.waited_for, sizeof slow.waited_for, "%s", request->waited_for);
    metrics_slow_request(server->metrics, &slow);
}
