#include "io/real/ktls.h"

#include "io/real/fs_posix.h"
#include "io/real/loop/loop_send.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/tls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

/* The socket cannot be asked instead: it refuses a second key only when the first can no longer be removed, and
 * TCP_ULP without the module would make the shard of a privileged process wait for modprobe. */
enum io_tls_support ktls_support(struct io *io)
{
    char counters[4096] = "";
    int fd = open("/proc/self/net/tls_stat", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return IO_TLS_NONE;
    ssize_t length = read(fd, counters, sizeof counters - 1);
    close(fd);
    return length > 0 && strstr(counters, "TlsTxRekeyOk") != NULL ? IO_TLS_KEY_UPDATES : IO_TLS_ONE_KEY;
}

/* The tls12_crypto_info structs of linux/tls.h all have these fields in this order, without padding. */
enum err ktls_set_key(struct io *io, io_socket socket, const struct io_tls_key *key)
{
    static const struct ktls_cipher {
        uint16_t type, key_bytes, salt_bytes;
    } ciphers[] = {
        [IO_TLS_AES_128_GCM] = {TLS_CIPHER_AES_GCM_128, TLS_CIPHER_AES_GCM_128_KEY_SIZE,
                                TLS_CIPHER_AES_GCM_128_SALT_SIZE},
        [IO_TLS_AES_256_GCM] = {TLS_CIPHER_AES_GCM_256, TLS_CIPHER_AES_GCM_256_KEY_SIZE,
                                TLS_CIPHER_AES_GCM_256_SALT_SIZE},
        [IO_TLS_CHACHA20_POLY1305] = {TLS_CIPHER_CHACHA20_POLY1305, TLS_CIPHER_CHACHA20_POLY1305_KEY_SIZE, 0},
    };
    if (setsockopt(socket, IPPROTO_TCP, TCP_ULP, "tls", sizeof "tls") != 0 && errno != EEXIST)
        return err_from_errno(errno);
    const struct ktls_cipher *cipher = &ciphers[key->cipher];
    const struct tls_crypto_info header = {.version = key->version, .cipher_type = cipher->type};
    uint8_t info[sizeof header + sizeof *key];
    uint8_t *end = mempcpy(info, &header, sizeof header);
    end = mempcpy(end, key->iv + cipher->salt_bytes, sizeof key->iv - cipher->salt_bytes);
    end = mempcpy(end, key->key, cipher->key_bytes);
    end = mempcpy(end, key->iv, cipher->salt_bytes);
    put_u64(end, key->sequence);
    end += sizeof key->sequence;
    int error = setsockopt(socket, SOL_TLS, TLS_TX, info, (socklen_t)(end - info)) == 0 ? 0 : errno;
    explicit_bzero(info, sizeof info);
    return err_from_errno(error);
}

void ktls_send(struct io *io, struct io_send *send)
{
    send->_stage = LOOP_SEND_KTLS;
    loop_send(io, send);
}

enum err ktls_send_control(struct io *io, io_socket socket, uint8_t type, struct slice content)
{
    union {
        uint8_t bytes[CMSG_SPACE(sizeof type)];
        struct cmsghdr header;
    } control = {{0}};
    control.header =
        (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof type), .cmsg_level = SOL_TLS, .cmsg_type = TLS_SET_RECORD_TYPE};
    *CMSG_DATA(&control.header) = type;
    struct iovec vector = {(void *)(uintptr_t)content.data, content.length};
    struct msghdr message = {
        .msg_iov = &vector, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    ssize_t sent = sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0)
        return err_from_errno(errno);
    return (size_t)sent == content.length ? ERR_OK : ERR_IO;
}
