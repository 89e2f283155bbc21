#include "net/tools/cli/security/password.h"

#include "core/auth/credential/scram_keys.h"
#include "core/auth/login/config_providers.h"
#include "core/wire/text.h"
#include "io/base/text_file.h"
#include "io/real/hidden_input.h"
#include "net/start/scram_argument.h"

enum { PASSWORD_BYTES_MAX = 4096 };

const char *password_parse(struct slice text, struct slice *password)
{
    const char *why = text_file_problem(text);
    if (why != NULL)
        return why;
    struct slice line = slice_of(text.data, strcspn((const char *)text.data, "\r\n"));
    if ((line.length < text.length && text.data[line.length] == '\0') || !text_is_utf8(line))
        return "it is not UTF-8 text";
    if (text_file_skip_mark(line).length == 0 || line.length > PASSWORD_BYTES_MAX)
        return "its first line must have 1 to 4096 bytes";
    if (config_has_placeholder(line))
        return "it has a ${...} placeholder, which is not expanded";
    *password = text_file_skip_mark(line);
    return NULL;
}

const char *password_read(FILE *file, const char *name, struct arena *arena, struct slice *password)
{
    char *text = arena_alloc(arena, PASSWORD_BYTES_MAX + 2);
    const char *why = text == NULL ? err_text(ERR_NO_MEMORY) : NULL;
    size_t length = 0, got = 1;
    hidden_input_begin(file, name);
    while (why == NULL && got > 0 && length <= PASSWORD_BYTES_MAX && memchr(text, '\n', length) == NULL)
        if (console_read(file, text + length, PASSWORD_BYTES_MAX + 1 - length, &got, &why))
            length += got;
    hidden_input_end();
    return why != NULL ? why : password_parse(slice_of(text, length), password);
}

bool password_salt(struct io *io, struct arena *arena, struct slice password,
                   struct alter_user_scram_credentials_request_upsertion *upsertion)
{
    enum scram_mechanism mechanism = (enum scram_mechanism)upsertion->mechanism;
    uint8_t *salted = arena_alloc(arena, SCRAM_DIGEST_MAX);
    upsertion->salt = scram_random_text(io, arena);
    upsertion->salted_password = slice_of(salted, scram_digest_bytes(mechanism));
    return salted != NULL && !slice_is_null(upsertion->salt) &&
           scram_salt_password(mechanism, password, upsertion->salt, upsertion->iterations, salted);
}
