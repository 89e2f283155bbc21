#include "io/real/http/url_transfer.h"

#include "io/real/http/libcurl.h"

#include <stdio.h>
#include <stdlib.h>

enum { URL_REDIRECTS_MAX = 3 };

struct url_transfer {
    CURL *easy;
    CURLM *multi;
    uint8_t *body;
    size_t length, max_bytes;
    bool is_too_long;
    char error[CURL_ERROR_SIZE];
};

bool url_transfer_load(char why[URL_TRANSFER_WHY_SIZE])
{
    return libcurl_load(why);
}

static size_t url_transfer_take(char *data, size_t size, size_t count, void *context)
{
    struct url_transfer *transfer = context;
    transfer->is_too_long = count > transfer->max_bytes - transfer->length;
    uint8_t *body = transfer->is_too_long ? NULL : realloc(transfer->body, transfer->length + count + 1);
    if (body == NULL)
        return 0;
    memcpy(body + transfer->length, data, count);
    transfer->body = body;
    transfer->length += count;
    return count;
}

#define URL_SET(option, value) (libcurl.easy_setopt(transfer->easy, CURLOPT_##option, value) == CURLE_OK)

/* The given certificates replace the system's. */
static bool url_transfer_trust(struct url_transfer *transfer, const char *pem)
{
    struct curl_blob blob = {.data = (void *)pem, .len = strlen(pem), .flags = CURL_BLOB_COPY};
    return URL_SET(CAINFO_BLOB, &blob) && URL_SET(CAINFO, (char *)NULL) && URL_SET(CAPATH, (char *)NULL);
}

static bool url_transfer_configure(struct url_transfer *transfer, const struct url_request *request)
{
#if LIBCURL_VERSION_NUM >= 0x075700
    libcurl.easy_setopt(transfer->easy, CURLOPT_QUICK_EXIT, 1L); /* ending a transfer does not wait for a name server */
    libcurl.easy_setopt(transfer->easy, CURLOPT_REDIR_PROTOCOLS_STR, "https");
#else
    libcurl.easy_setopt(transfer->easy, CURLOPT_REDIR_PROTOCOLS, (long)CURLPROTO_HTTPS);
#endif
    return URL_SET(URL, request->url) && URL_SET(NOSIGNAL, 1L) && URL_SET(USERAGENT, "ringmain/" RINGMAIN_VERSION) &&
           URL_SET(FOLLOWLOCATION, (long)(request->form == NULL)) && URL_SET(MAXREDIRS, (long)URL_REDIRECTS_MAX) &&
           URL_SET(CONNECTTIMEOUT_MS, (long)request->connect_timeout_ms) &&
           URL_SET(TIMEOUT_MS, (long)request->timeout_ms) && URL_SET(ERRORBUFFER, transfer->error) &&
           URL_SET(WRITEFUNCTION, url_transfer_take) && URL_SET(WRITEDATA, transfer) &&
           URL_SET(SSL_VERIFYHOST, request->skips_host_check ? 0L : 2L) &&
           (request->trusted_pem == NULL || url_transfer_trust(transfer, request->trusted_pem)) &&
           (request->user == NULL || (URL_SET(USERNAME, request->user) && URL_SET(PASSWORD, request->password))) &&
           (request->form == NULL || URL_SET(COPYPOSTFIELDS, request->form));
}

struct url_transfer *url_transfer_start(const struct url_request *request)
{
    ASSERT(libcurl.easy_init != NULL);
    struct url_transfer *transfer = calloc(1, sizeof *transfer);
    if (transfer == NULL)
        return NULL;
    transfer->max_bytes = request->max_bytes;
    transfer->easy = libcurl.easy_init();
    transfer->multi = libcurl.multi_init();
    if (transfer->easy != NULL && transfer->multi != NULL && url_transfer_configure(transfer, request) &&
        libcurl.multi_add_handle(transfer->multi, transfer->easy) == CURLM_OK)
        return transfer;
    url_transfer_end(transfer);
    return NULL;
}

int url_transfer_status(const struct url_transfer *transfer)
{
    long status = 0;
    libcurl.easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    return (int)status;
}

static enum err url_transfer_result(struct url_transfer *transfer, CURLcode code, char why[URL_TRANSFER_WHY_SIZE])
{
    int status = url_transfer_status(transfer);
    if (transfer->is_too_long)
        snprintf(why, URL_TRANSFER_WHY_SIZE, "the response is longer than %zu bytes", transfer->max_bytes);
    else if (code != CURLE_OK)
        snprintf(why, URL_TRANSFER_WHY_SIZE, "%s",
                 transfer->error[0] != '\0' ? transfer->error : libcurl.easy_strerror(code));
    else if (status != 200 && status != 201)
        snprintf(why, URL_TRANSFER_WHY_SIZE, "the server responded with HTTP status %d", status);
    else
        return ERR_OK;
    return status / 100 == 4 && status != 408 && status != 429 ? ERR_ACCESS : ERR_IO;
}

enum err url_transfer_advance(struct url_transfer *transfer, int wait_ms, struct slice *body,
                              char why[URL_TRANSFER_WHY_SIZE])
{
    int count;
    if (libcurl.multi_poll(transfer->multi, NULL, 0, wait_ms, NULL) != CURLM_OK ||
        libcurl.multi_perform(transfer->multi, &count) != CURLM_OK)
        return url_transfer_result(transfer, CURLE_OUT_OF_MEMORY, why);
    const CURLMsg *message = libcurl.multi_info_read(transfer->multi, &count);
    if (message == NULL)
        return ERR_AGAIN;
    *body = slice_of(transfer->body, transfer->length);
    return url_transfer_result(transfer, message->data.result, why);
}

void url_transfer_end(struct url_transfer *transfer)
{
    if (transfer == NULL)
        return;
    libcurl.multi_remove_handle(transfer->multi, transfer->easy);
    libcurl.easy_cleanup(transfer->easy);
    libcurl.multi_cleanup(transfer->multi);
    free(transfer->body);
    free(transfer);
}
