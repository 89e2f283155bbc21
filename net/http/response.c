#include "net/http/response.h"

#include "io/base/check.h"

/* With trusted types, a browser refuses to parse any string as HTML, even if the console's own code asked it to. */
static const char *const headers[][2] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
     "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"Referrer-Policy", "no-referrer"},
    {"Cache-Control", "no-store"},
};

static enum MHD_Result response_queue(struct MHD_Connection *connection, unsigned status, const char *type,
                                      struct MHD_Response *response)
{
    if (response == NULL)
        return MHD_NO;
    enum MHD_Result result = MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    for (size_t i = 0; result == MHD_YES && i < COUNT_OF(headers); i++)
        result = MHD_add_response_header(response, headers[i][0], headers[i][1]);
    if (result == MHD_YES && status == MHD_HTTP_UNAUTHORIZED)
        result = MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                         "Basic realm=\"Ringmain\", charset=\"UTF-8\"");
    if (result == MHD_YES)
        result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

enum MHD_Result response_borrow(struct MHD_Connection *connection, unsigned status, const char *type, struct slice body)
{
    return response_queue(connection, status, type,
                          MHD_create_response_from_buffer(body.length, (void *)body.data, MHD_RESPMEM_PERSISTENT));
}

enum MHD_Result response_copy(struct MHD_Connection *connection, unsigned status, const char *type, struct slice body)
{
    return response_queue(connection, status, type,
                          MHD_create_response_from_buffer(body.length, (void *)body.data, MHD_RESPMEM_MUST_COPY));
}

enum MHD_Result response_text(struct MHD_Connection *connection, unsigned status, const char *constant)
{
    return response_borrow(connection, status, RESPONSE_TEXT, slice_from_string(constant));
}
