#include "net/http/server.h"

#include "core/config/listener_keys.h"
#include "net/http/api.h"
#include "net/http/assets.h"
#include "net/http/port.h"
#include "net/http/probes.h"

struct http {
    struct http_port port;
    struct probes_node node;
    struct monitor *monitor;
    struct io_msg take_over;
};

struct http_request {
    struct http_exchange base;
    struct http *http;
    bool is_scraping, hides_names;
    struct scrape_request scrape;
    struct api_query *query;
};

/* ---- who asks ---------------------------------------------------------------------------------------------------- */

static bool http_is_local(const struct http_exchange *exchange)
{
    return viewer_is_loopback(&exchange->viewer.session.peer) &&
           viewer_names_loopback(http_exchange_header(exchange, "Host")) &&
           http_exchange_header(exchange, "Forwarded") == NULL &&
           http_exchange_header(exchange, "X-Forwarded-For") == NULL;
}

/* NULL: the viewer may have the route. The metrics of a port without a login are open, as Kafka's are over JMX. */
static const char *http_denial(const struct http_request *request, bool is_metrics)
{
    if (!is_metrics && request->base.login == NULL && config_has_secured_listener(request->http->node.config))
        return "This node has secured listeners, so the console needs a login. Set ringmain.http.listener.name.\n";
    if (is_metrics && request->base.login != NULL &&
        !viewer_authorize(request->http->port.shard, &request->base.viewer, ACL_CLUSTER, ACL_DESCRIBE, SLICE_NULL))
        return "The metrics need the permission to describe the cluster.\n";
    return NULL;
}

/* The container image binds all addresses by default, so that does not mean that the network is trusted. The Kafka
 * listeners would not show the names of topics and groups to this client. */
static bool http_hides_names(const struct http_request *request)
{
    const struct broker_config *config = request->http->node.config;
    const struct http_port *port = &request->http->port;
    const struct viewer *viewer = &request->base.viewer;
    if (request->base.login != NULL || viewer->is_local || !http_port_is_on_all_addresses(port))
        return false;
    return config_has_secured_listener(config) || !viewer_may_describe_cluster(port->shard, viewer);
}

/* ---- routes ------------------------------------------------------------------------------------------------------ */

static void http_scrape_done(struct scrape_request *scrape)
{
    http_exchange_resume(&CONTAINER_OF(scrape, struct http_request, scrape)->base);
}

static bool http_series_has_name(struct slice line)
{
    static const char *const labels[] = {"topic=\"", "group=\""}; /* the second also finds consumergroup */
    for (size_t i = 0; i < COUNT_OF(labels); i++)
        if (memmem(line.data, line.length, labels[i], strlen(labels[i])) != NULL)
            return true;
    return false;
}

static enum MHD_Result http_respond_without_names(struct http_request *request, struct slice text)
{
    struct json_writer kept;
    json_writer_init(&kept, io_mem(request->http->port.io), SIZE_MAX);
    for (size_t pos = 0, length; pos < text.length; pos += length) {
        const uint8_t *end = memchr(text.data + pos, '\n', text.length - pos);
        length = end == NULL ? text.length - pos : (size_t)(end - text.data) + 1 - pos;
        if (!http_series_has_name(slice_of(text.data + pos, length)))
            json_write_bytes(&kept, slice_of(text.data + pos, length));
    }
    struct MHD_Connection *connection = request->base.connection;
    enum MHD_Result result = kept.failed
                                 ? response_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE, "no memory\n")
                                 : response_copy(connection, MHD_HTTP_OK, RESPONSE_METRICS, json_writer_text(&kept));
    json_writer_fini(&kept);
    return result;
}

static enum MHD_Result http_respond_metrics(struct http_request *request)
{
    const struct scrape_text *text = request->scrape.text;
    if (text == NULL)
        return response_text(request->base.connection, MHD_HTTP_SERVICE_UNAVAILABLE, "no memory\n");
    if (request->hides_names)
        return http_respond_without_names(request, slice_of(text->data, text->length));
    return response_borrow(request->base.connection, MHD_HTTP_OK, RESPONSE_METRICS, slice_of(text->data, text->length));
}

static enum MHD_Result http_start_metrics(struct http_request *request)
{
    if (request->base.login == NULL)
        viewer_audit_overview(request->http->port.shard, &request->base.viewer, "metrics");
    request->is_scraping = true;
    request->hides_names = http_hides_names(request);
    request->scrape.done = http_scrape_done;
    http_exchange_suspend(&request->base);
    scrape_start(request->http->monitor->scrape, &request->scrape);
    return MHD_YES;
}

static void http_query_done(struct api_query *query)
{
    struct http_request *request = query->owner;
    http_exchange_resume(&request->base);
}

static enum MHD_Result http_respond_query(struct http_request *request)
{
    return response_borrow(request->base.connection, request->query->status, RESPONSE_JSON, request->query->body);
}

static struct slice http_argument(const struct api_query *query, const char *name)
{
    const struct http_request *request = query->owner;
    const char *value = NULL;
    size_t length = 0;
    MHD_lookup_connection_value_n(request->base.connection, MHD_GET_ARGUMENT_KIND, name, strlen(name), &value, &length);
    return slice_of(value, length);
}

static enum MHD_Result http_start_query(struct http_request *request, const char *path)
{
    request->query = MEM_NEW(io_mem(request->http->port.io), struct api_query);
    if (request->query == NULL)
        return response_text(request->base.connection, MHD_HTTP_SERVICE_UNAVAILABLE, "no memory\n");
    *request->query = (struct api_query){.done = http_query_done,
                                         .owner = request,
                                         .monitor = request->http->monitor,
                                         .viewer = &request->base.viewer,
                                         .path = path,
                                         .argument = http_argument};
    if (api_start(request->query))
        return http_respond_query(request);
    http_exchange_suspend(&request->base);
    return MHD_YES;
}

static enum MHD_Result http_route(struct http_request *request, const char *path)
{
    struct http *http = request->http;
    bool has_console = http->node.config->ringmain_metrics_console, is_metrics = strcmp(path, "/metrics") == 0;
    const struct asset *asset = has_console ? asset_find(path) : NULL;
    if (probes_has_route(path))
        return probes_respond(&http->node, request->base.connection, path);
    if (!is_metrics && asset == NULL && !(has_console && api_has_route(path)))
        return response_text(request->base.connection, MHD_HTTP_NOT_FOUND,
                             "Not found. Try /metrics, /live or /ready.\n");
    enum http_login_state login = http_exchange_log_in(&request->base);
    if (login == HTTP_LOGIN_PENDING)
        return MHD_YES;
    if (login != HTTP_LOGIN_ACCEPTED)
        return response_text(request->base.connection, http_login_refusals[login].status,
                             http_login_refusals[login].text);
    request->base.viewer.is_local = http_is_local(&request->base);
    const char *denial = http_denial(request, is_metrics);
    if (denial != NULL)
        return response_text(request->base.connection, MHD_HTTP_FORBIDDEN, denial);
    if (asset != NULL)
        return response_borrow(request->base.connection, MHD_HTTP_OK, asset->content_type,
                               slice_of(asset->start, (size_t)(asset->end - asset->start)));
    if (http->monitor == NULL)
        return probes_respond_starting(&http->node, request->base.connection, path);
    return is_metrics ? http_start_metrics(request) : http_start_query(request, path);
}

static enum MHD_Result http_respond(struct http_exchange *exchange)
{
    struct http_request *request = CONTAINER_OF(exchange, struct http_request, base);
    if (request->is_scraping)
        return http_respond_metrics(request);
    if (request->query != NULL)
        return http_respond_query(request);
    if (strcmp(exchange->method, MHD_HTTP_METHOD_GET) != 0 && strcmp(exchange->method, MHD_HTTP_METHOD_HEAD) != 0)
        return response_text(exchange->connection, MHD_HTTP_METHOD_NOT_ALLOWED, "Only GET and HEAD are supported.\n");
    return http_route(request, exchange->path);
}

static enum MHD_Result http_respond_early(const struct http_port *port, struct MHD_Connection *connection,
                                          const char *path)
{
    const struct probes_node node = {.config = port->config};
    if (probes_has_route(path))
        return probes_respond(&node, connection, path);
    if (port->listener >= 0) /* the users are not known yet */
        return response_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE, "The node is starting.\n");
    return probes_respond_starting(&node, connection, path);
}

/* ---- opening and closing ----------------------------------------------------------------------------------------- */

static struct http_exchange *http_request_open(struct http_port *port, const char *target)
{
    struct http_request *request = MEM_NEW(io_mem(port->io), struct http_request);
    if (request == NULL)
        return NULL;
    request->http = CONTAINER_OF(port, struct http, port);
    return &request->base;
}

static void http_request_abandon(struct http_exchange *exchange)
{
    struct http_request *request = CONTAINER_OF(exchange, struct http_request, base);
    if (request->is_scraping)
        scrape_cancel(&request->scrape);
    request->query = NULL; /* a job may still be using it; the process is ending */
}

static void http_request_close(struct http_exchange *exchange)
{
    struct http_request *request = CONTAINER_OF(exchange, struct http_request, base);
    struct mem *mem = io_mem(exchange->port->io);
    scrape_text_release(request->scrape.text);
    if (request->query != NULL) {
        api_fini(request->query);
        MEM_DELETE(mem, request->query);
    }
    MEM_DELETE(mem, request);
}

enum err http_open(struct io *io, const struct broker_config *config, const struct config_settings *settings,
                   struct http **opened)
{
    static const struct http_handler handler = {.respond_early = http_respond_early,
                                                .open = http_request_open,
                                                .respond = http_respond,
                                                .abandon = http_request_abandon,
                                                .close = http_request_close};
    struct io_address address;
    enum err err = io_resolve(io, config->ringmain_metrics_host, (uint16_t)config->ringmain_metrics_port, &address);
    if (err != ERR_OK)
        return err;
    struct http *http = MEM_NEW(io_mem(io), struct http);
    if (http == NULL)
        return ERR_NO_MEMORY;
    http->port = (struct http_port){.io = io,
                                    .config = config,
                                    .handler = &handler,
                                    .address = address,
                                    .listener = config_listener_index(config, config->ringmain_http_listener_name),
                                    .connections_max = HTTP_CONNECTIONS};
    http->node.config = config;
    err = http_port_open(&http->port, settings);
    MAYBE(err == ERR_BUSY); /* http_set_monitor tries again */
    *opened = http;
    return ERR_OK;
}

static void http_take_over(struct io_msg *msg, struct io *io)
{
    struct http *http = CONTAINER_OF(msg, struct http, take_over);
    enum err err = http_port_attach(&http->port, http->node.control->shard);
    MAYBE(err == ERR_BUSY); /* http_set_monitor tries again */
}

void http_attach(struct http *http, struct control *control)
{
    http->node.control = control;
    http->take_over.run = http_take_over;
    io_post(http->port.io, io_shard(http->port.io), &http->take_over);
}

enum err http_set_monitor(struct http *http, struct monitor *monitor)
{
    http->node.monitor = http->monitor = monitor;
    return http_port_attach(&http->port, http->node.control->shard);
}

const char *http_scheme(const struct http *http)
{
    return http_port_uses_tls(&http->port) ? "https" : "http";
}

uint16_t http_bound_port(const struct http *http)
{
    return http->port.address.port;
}

void http_close(struct http *http)
{
    if (http == NULL)
        return;
    http_port_close(&http->port);
    MEM_DELETE(io_mem(http->port.io), http);
}
