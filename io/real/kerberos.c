#include "io/real/kerberos.h"

#include "io/real/host/threads.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define KERBEROS_SYMBOLS(S)                                                                                            \
    S(gss_import_name)                                                                                                 \
    S(gss_display_name)                                                                                                \
    S(gss_release_name)                                                                                                \
    S(gss_acquire_cred_from)                                                                                           \
    S(gss_release_cred)                                                                                                \
    S(gss_init_sec_context)                                                                                            \
    S(gss_accept_sec_context)                                                                                          \
    S(gss_delete_sec_context)                                                                                          \
    S(gss_wrap)                                                                                                        \
    S(gss_unwrap)                                                                                                      \
    S(gss_release_buffer)                                                                                              \
    S(gss_display_status)                                                                                              \
    S(gss_mech_krb5)                                                                                                   \
    S(GSS_KRB5_NT_PRINCIPAL_NAME)                                                                                      \
    S(krb5_init_context)                                                                                               \
    S(krb5_free_context)                                                                                               \
    S(krb5_cc_resolve)                                                                                                 \
    S(krb5_cc_destroy)                                                                                                 \
    S(krb5_get_default_realm)                                                                                          \
    S(krb5_free_default_realm)

static struct {
#define S(name) __typeof__(name) *name;
    KERBEROS_SYMBOLS(S)
#undef S
    bool is_loaded;
    char why[WHY_SIZE];
} mit;

enum kerberos_stage { KERBEROS_TICKET, KERBEROS_ESTABLISHED, KERBEROS_LAYER_OFFERED };
enum { KERBEROS_NO_LAYER = 1, KERBEROS_LAYER_BYTES = 4 }; /* a bit mask, and three bytes of buffer size */

static enum kerberos_status kerberos_fail(struct kerberos *kerberos, const char *text)
{
    why_set(kerberos->why, "%s", text);
    return KERBEROS_FAILED;
}

static enum kerberos_status kerberos_fail_with(struct kerberos *kerberos, OM_uint32 major, OM_uint32 minor)
{
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    OM_uint32 ignored, more = 0;
    bool has_detail = GSS_ROUTINE_ERROR(major) == GSS_S_FAILURE || GSS_ROUTINE_ERROR(major) == GSS_S_NO_CRED;
    mit.gss_display_status(&ignored, has_detail ? minor : major, has_detail ? GSS_C_MECH_CODE : GSS_C_GSS_CODE,
                           GSS_C_NO_OID, &more, &text);
    why_set(kerberos->why, "%.*s", (int)text.length, text.value != NULL ? (const char *)text.value : "");
    mit.gss_release_buffer(&ignored, &text);
    return KERBEROS_FAILED;
}

static OM_uint32 kerberos_import(OM_uint32 *minor, const char *principal, gss_name_t *name)
{
    gss_buffer_desc text = {strlen(principal), (void *)principal};
    return mit.gss_import_name(minor, &text, *mit.GSS_KRB5_NT_PRINCIPAL_NAME, name);
}

/* lifetime_s: may be NULL. */
static bool kerberos_acquire(struct kerberos *kerberos, const char *principal, gss_cred_usage_t usage,
                             const gss_key_value_set_desc *store, OM_uint32 *lifetime_s)
{
    gss_OID_set_desc mechanisms = {1, *mit.gss_mech_krb5};
    gss_name_t name = GSS_C_NO_NAME;
    gss_cred_id_t credential = GSS_C_NO_CREDENTIAL;
    OM_uint32 minor = 0, major = principal == NULL ? GSS_S_COMPLETE : kerberos_import(&minor, principal, &name);
    if (!GSS_ERROR(major))
        major = mit.gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &mechanisms, usage,
                                          store->count > 0 ? store : NULL, &credential, NULL, lifetime_s);
    if (GSS_ERROR(major))
        kerberos_fail_with(kerberos, major, minor);
    mit.gss_release_name(&minor, &name);
    kerberos->_credential = credential;
    return !GSS_ERROR(major);
}

/* The library's replay cache stays on: without mutual authentication a whole exchange could be replayed. */
static bool kerberos_acquire_server(struct kerberos *kerberos, const struct kerberos_identity *identity)
{
    gss_key_value_element_desc keytab = {"keytab", identity->keytab};
    gss_key_value_set_desc store = {identity->keytab != NULL, &keytab};
    return kerberos_acquire(kerberos, identity->principal, GSS_C_ACCEPT, &store, NULL);
}

static void kerberos_load_once(void)
{
#define S(name) {#name, &mit.name},
    const struct shared_symbol symbols[] = {KERBEROS_SYMBOLS(S)};
#undef S
    mit.is_loaded = shared_library_load("libgssapi_krb5.so.2", symbols, COUNT_OF(symbols), mit.why);
}

bool kerberos_load(const struct kerberos_identity *server, char why[WHY_SIZE])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct kerberos trial = {0};
    pthread_once(&once, kerberos_load_once);
    bool is_ready = mit.is_loaded && (server == NULL || kerberos_acquire_server(&trial, server));
    memcpy(why, mit.is_loaded ? trial.why : mit.why, WHY_SIZE);
    kerberos_end(&trial);
    return is_ready;
}

bool kerberos_default_realm(char realm[KERBEROS_NAME_SIZE])
{
    krb5_context context;
    char *name;
    if (mit.krb5_init_context(&context) != 0)
        return false;
    bool has_realm = mit.krb5_get_default_realm(context, &name) == 0;
    if (has_realm) {
        snprintf(realm, KERBEROS_NAME_SIZE, "%s", name);
        mit.krb5_free_default_realm(context, name);
    }
    mit.krb5_free_context(context);
    return has_realm;
}

/* Moves the library's token into the page. */
static enum kerberos_status kerberos_put(struct kerberos *kerberos, gss_buffer_desc *token, struct page *out)
{
    OM_uint32 ignored;
    bool fits = token->length < out->capacity;
    out->length = fits ? token->length : 0;
    if (out->length > 0)
        memcpy(out->text, token->value, out->length);
    mit.gss_release_buffer(&ignored, token);
    return fits ? KERBEROS_CONTINUE : kerberos_fail(kerberos, "the Kerberos message is too long");
}

static enum kerberos_status kerberos_wrap_layer(struct kerberos *kerberos, struct page *out)
{
    uint8_t layer[KERBEROS_LAYER_BYTES] = {KERBEROS_NO_LAYER};
    gss_buffer_desc plain = {sizeof layer, layer}, token = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor, major = mit.gss_wrap(&minor, kerberos->_context, 0, GSS_C_QOP_DEFAULT, &plain, NULL, &token);
    kerberos->_stage = KERBEROS_LAYER_OFFERED;
    return GSS_ERROR(major) ? kerberos_fail_with(kerberos, major, minor) : kerberos_put(kerberos, &token, out);
}

/* An authorization id may follow the four bytes. It is ignored, because the ticket alone decides who the client is. */
static enum kerberos_status kerberos_unwrap_layer(struct kerberos *kerberos, struct slice input)
{
    gss_buffer_desc token = {input.length, (void *)input.data}, plain = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor, major = mit.gss_unwrap(&minor, kerberos->_context, &token, &plain, NULL, NULL);
    if (GSS_ERROR(major))
        return kerberos_fail_with(kerberos, major, minor);
    bool has_no_layer = major == GSS_S_COMPLETE && plain.length >= KERBEROS_LAYER_BYTES &&
                        (*(const uint8_t *)plain.value & KERBEROS_NO_LAYER) != 0;
    mit.gss_release_buffer(&minor, &plain);
    return has_no_layer ? KERBEROS_DONE
                        : kerberos_fail(kerberos, "the peer's last message is out of sequence or asks for a security "
                                                  "layer");
}

static bool kerberos_name_client(struct kerberos *kerberos, gss_name_t name)
{
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    bool is_valid = !GSS_ERROR(mit.gss_display_name(&minor, name, &text, NULL)) &&
                    text.length < sizeof kerberos->client && memchr(text.value, '\0', text.length) == NULL;
    if (is_valid)
        snprintf(kerberos->client, sizeof kerberos->client, "%.*s", (int)text.length, (const char *)text.value);
    mit.gss_release_buffer(&minor, &text);
    return is_valid;
}

static enum kerberos_status kerberos_accept(struct kerberos *kerberos, struct slice input, struct page *out)
{
    gss_buffer_desc ticket = {input.length, (void *)input.data}, token = GSS_C_EMPTY_BUFFER;
    gss_ctx_id_t context = kerberos->_context;
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 minor, ignored, flags = 0;
    OM_uint32 major = mit.gss_accept_sec_context(&minor, &context, kerberos->_credential, &ticket,
                                                 GSS_C_NO_CHANNEL_BINDINGS, &name, NULL, &token, &flags, NULL, NULL);
    kerberos->_context = context;
    enum kerberos_status status = kerberos_put(kerberos, &token, out);
    if (GSS_ERROR(major))
        status = kerberos_fail_with(kerberos, major, minor);
    else if (major != GSS_S_COMPLETE || (flags & GSS_C_ANON_FLAG) != 0 || !kerberos_name_client(kerberos, name))
        status = kerberos_fail(kerberos, "the ticket is anonymous, or its principal is not usable");
    mit.gss_release_name(&ignored, &name);
    kerberos->_stage = KERBEROS_ESTABLISHED;
    return status == KERBEROS_CONTINUE && out->length == 0 ? kerberos_wrap_layer(kerberos, out) : status;
}

enum kerberos_status kerberos_server_step(struct kerberos *kerberos, const struct kerberos_identity *identity,
                                          struct slice input, struct page *out)
{
    if (kerberos->_stage == KERBEROS_ESTABLISHED)
        return kerberos_wrap_layer(kerberos, out);
    if (kerberos->_stage == KERBEROS_LAYER_OFFERED)
        return kerberos_unwrap_layer(kerberos, input);
    return kerberos_acquire_server(kerberos, identity) ? kerberos_accept(kerberos, input, out) : KERBEROS_FAILED;
}

static enum kerberos_status kerberos_initiate(struct kerberos *kerberos, const char *service, struct slice input,
                                              struct page *out)
{
    gss_buffer_desc reply = {input.length, (void *)input.data}, token = GSS_C_EMPTY_BUFFER;
    gss_ctx_id_t context = kerberos->_context;
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 minor, ignored, lifetime_s = 0, major = kerberos_import(&minor, service, &name);
    if (!GSS_ERROR(major))
        major = mit.gss_init_sec_context(&minor, kerberos->_credential, &context, name, *mit.gss_mech_krb5,
                                         GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, GSS_C_INDEFINITE,
                                         GSS_C_NO_CHANNEL_BINDINGS, &reply, NULL, &token, NULL, &lifetime_s);
    kerberos->_context = context;
    kerberos->_lifetime_s = lifetime_s;
    kerberos->_is_service_unknown = GSS_ERROR(major) && minor == (OM_uint32)KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN;
    kerberos->_stage = major == GSS_S_COMPLETE ? KERBEROS_ESTABLISHED : KERBEROS_TICKET;
    enum kerberos_status status = kerberos_put(kerberos, &token, out);
    if (GSS_ERROR(major))
        status = kerberos_fail_with(kerberos, major, minor);
    mit.gss_release_name(&ignored, &name);
    return status;
}

/* ---- the tickets of a client with a keytab ----------------------------------------------------------------------- */

/* The library would renew them inside a login, which then waits for the KDC although its tickets are valid. So logins
 * use one of two caches in memory, while a thread fills the other and then exchanges them. The thread is detached,
 * because a request to a KDC cannot be canceled. These structs therefore last as long as the process. */
struct kerberos_service {
    struct kerberos_service *next;
    char name[];
};

struct kerberos_tickets {
    struct kerberos_tickets *next;
    _Atomic(struct kerberos_service *) services; /* that have been logged in to; only added at the front */
    _Atomic(int) cache;                          /* that logins use: 0 or 1 */
    _Atomic(time_t) renewal_s;                   /* on the wall clock, like tickets; 0: there are none yet */
    const char *keytab;
    char principal[]; /* empty: the keytab's first. The keytab's path follows */
};

enum { KERBEROS_LOGIN_S = 2, KERBEROS_RETRY_S = 10, KERBEROS_MESSAGE_BYTES = 64 << 10, KERBEROS_STACK_BYTES = 1 << 20 };

static pthread_mutex_t kerberos_mutex = PTHREAD_MUTEX_INITIALIZER; /* for adding to the lists */
static struct kerberos_tickets *kerberos_all_tickets;

static void kerberos_name_cache(const struct kerberos_tickets *tickets, int cache, char name[KERBEROS_NAME_SIZE])
{
    snprintf(name, KERBEROS_NAME_SIZE, "MEMORY:ringmain-%p-%d", (const void *)tickets, cache);
}

/* Returns for how many seconds the ticket-granting ticket is valid; 0: there is none. */
static OM_uint32 kerberos_open_cache(struct kerberos *kerberos, const struct kerberos_tickets *tickets, int cache,
                                     const char *keytab)
{
    char name[KERBEROS_NAME_SIZE];
    kerberos_name_cache(tickets, cache, name);
    gss_key_value_element_desc elements[] = {{"ccache", name}, {"client_keytab", keytab}};
    gss_key_value_set_desc store = {COUNT_OF(elements), elements};
    const char *principal = tickets->principal[0] != '\0' ? tickets->principal : NULL;
    OM_uint32 lifetime_s = 0;
    why_set(kerberos->why, "the ticket has expired, and the KDC has given no new one");
    return kerberos_acquire(kerberos, principal, GSS_C_INITIATE, &store, &lifetime_s) ? lifetime_s : 0;
}

static void kerberos_empty_cache(const struct kerberos_tickets *tickets, int cache)
{
    char name[KERBEROS_NAME_SIZE];
    krb5_context context;
    krb5_ccache handle;
    if (mit.krb5_init_context(&context) != 0)
        return;
    kerberos_name_cache(tickets, cache, name);
    if (mit.krb5_cc_resolve(context, name, &handle) == 0)
        mit.krb5_cc_destroy(context, handle);
    mit.krb5_free_context(context);
}

/* Returns the lifetime of the ticket that expires first; 0: one is missing. */
static OM_uint32 kerberos_fill_cache(const struct kerberos_tickets *tickets, int cache)
{
    char message[KERBEROS_MESSAGE_BYTES];
    struct kerberos trial = {0};
    kerberos_empty_cache(tickets, cache);
    OM_uint32 ignored, lifetime_s = kerberos_open_cache(&trial, tickets, cache, tickets->keytab);
    for (const struct kerberos_service *service = tickets->services; service != NULL && lifetime_s > 0;
         service = service->next) {
        if (kerberos_initiate(&trial, service->name, SLICE_NULL, &(struct page){message, 0, sizeof message}) !=
            KERBEROS_FAILED)
            lifetime_s = MIN(lifetime_s, trial._lifetime_s);
        else if (!trial._is_service_unknown) /* such as a node that has been removed */
            lifetime_s = 0;
        gss_ctx_id_t context = trial._context;
        if (context != NULL)
            mit.gss_delete_sec_context(&ignored, &context, GSS_C_NO_BUFFER);
        trial._context = NULL;
    }
    kerberos_end(&trial);
    return lifetime_s;
}

/* A failure is not reported here: once the tickets have expired, the logins try themselves and name the cause. */
static void *kerberos_renew(void *argument)
{
    struct kerberos_tickets *tickets = argument;
    for (;; sleep(1)) {
        if (tickets->renewal_s == 0 || time(NULL) < tickets->renewal_s)
            continue;
        OM_uint32 lifetime_s = kerberos_fill_cache(tickets, !tickets->cache);
        if (lifetime_s > 0)
            tickets->cache = !tickets->cache;
        tickets->renewal_s = time(NULL) + (lifetime_s > 0 ? lifetime_s / 2 : KERBEROS_RETRY_S);
    }
    return NULL;
}

static struct kerberos_tickets *kerberos_add_tickets(const char *principal, const char *keytab)
{
    size_t principal_size = strlen(principal) + 1, keytab_size = strlen(keytab) + 1;
    struct kerberos_tickets *tickets = calloc(1, sizeof *tickets + principal_size + keytab_size);
    if (tickets == NULL)
        return NULL;
    memcpy(tickets->principal, principal, principal_size);
    tickets->keytab = memcpy(tickets->principal + principal_size, keytab, keytab_size);
    static const struct cpus any;
    struct thread_options options = {.cpus = &any, .stack_bytes = KERBEROS_STACK_BYTES, .is_detached = true};
    pthread_t thread;
    if (!thread_start(&thread, &options, kerberos_renew, tickets)) {
        free(tickets);
        return NULL;
    }
    tickets->next = kerberos_all_tickets;
    kerberos_all_tickets = tickets;
    return tickets;
}

/* NULL: no memory or no thread. */
static struct kerberos_tickets *kerberos_find_tickets(const struct kerberos_identity *identity)
{
    const char *principal = identity->principal != NULL ? identity->principal : "";
    pthread_mutex_lock(&kerberos_mutex);
    struct kerberos_tickets *tickets = kerberos_all_tickets;
    while (tickets != NULL &&
           (strcmp(tickets->principal, principal) != 0 || strcmp(tickets->keytab, identity->keytab) != 0))
        tickets = tickets->next;
    if (tickets == NULL)
        tickets = kerberos_add_tickets(principal, identity->keytab);
    pthread_mutex_unlock(&kerberos_mutex);
    return tickets;
}

/* Without memory, the next login to this service notes it. */
static void kerberos_note_service(struct kerberos_tickets *tickets, const char *name, OM_uint32 lifetime_s)
{
    pthread_mutex_lock(&kerberos_mutex);
    struct kerberos_service *service = tickets->services;
    while (service != NULL && strcmp(service->name, name) != 0)
        service = service->next;
    if (service == NULL && (service = malloc(sizeof *service + strlen(name) + 1)) != NULL) {
        memcpy(service->name, name, strlen(name) + 1);
        service->next = tickets->services;
        tickets->services = service;
        time_t renewal_s = time(NULL) + lifetime_s / 2;
        if (tickets->renewal_s == 0 || renewal_s < tickets->renewal_s)
            tickets->renewal_s = renewal_s;
    }
    pthread_mutex_unlock(&kerberos_mutex);
}

/* An empty keytab keeps the library from asking the KDC for a new ticket-granting ticket. */
static enum kerberos_status kerberos_begin_with_keytab(struct kerberos *kerberos,
                                                       const struct kerberos_identity *identity, const char *service,
                                                       struct page *out)
{
    struct kerberos_tickets *tickets = kerberos_find_tickets(identity);
    if (tickets == NULL)
        return kerberos_fail(kerberos, "there is no memory or no thread for renewing the tickets");
    if (kerberos_open_cache(kerberos, tickets, tickets->cache, "MEMORY:ringmain-empty") < KERBEROS_LOGIN_S) {
        kerberos_end(kerberos);
        if (kerberos_open_cache(kerberos, tickets, tickets->cache, tickets->keytab) == 0)
            return KERBEROS_FAILED;
    }
    enum kerberos_status status = kerberos_initiate(kerberos, service, SLICE_NULL, out);
    if (status != KERBEROS_FAILED)
        kerberos_note_service(tickets, service, kerberos->_lifetime_s);
    return status;
}

/* ---- a client's exchange ----------------------------------------------------------------------------------------- */

enum kerberos_status kerberos_client_step(struct kerberos *kerberos, const struct kerberos_identity *identity,
                                          const char *service, struct slice input, struct page *out)
{
    if (kerberos->_credential == NULL && identity->keytab != NULL)
        return kerberos_begin_with_keytab(kerberos, identity, service, out);
    gss_key_value_element_desc cache = {"ccache", identity->ticket_cache};
    gss_key_value_set_desc store = {identity->ticket_cache != NULL, &cache};
    if (kerberos->_credential == NULL && !kerberos_acquire(kerberos, identity->principal, GSS_C_INITIATE, &store, NULL))
        return KERBEROS_FAILED;
    if (kerberos->_stage == KERBEROS_TICKET)
        return kerberos_initiate(kerberos, service, input, out);
    if (kerberos_unwrap_layer(kerberos, input) == KERBEROS_FAILED ||
        kerberos_wrap_layer(kerberos, out) == KERBEROS_FAILED)
        return KERBEROS_FAILED;
    return KERBEROS_DONE;
}

void kerberos_end(struct kerberos *kerberos)
{
    gss_ctx_id_t context = kerberos->_context;
    gss_cred_id_t credential = kerberos->_credential;
    OM_uint32 ignored;
    if (context != NULL)
        mit.gss_delete_sec_context(&ignored, &context, GSS_C_NO_BUFFER);
    if (credential != NULL)
        mit.gss_release_cred(&ignored, &credential);
    kerberos->_context = kerberos->_credential = NULL;
}
