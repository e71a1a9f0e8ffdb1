/* The server of floors.py. It does only the work that no mail server can avoid: TLS, reading and writing, one fdatasync
 * for each commit, and the cryptography of DKIM. It parses nothing, and serves one connection at a time on loopback.
 *
 *   floor CERTIFICATE KEY DATA_FILE      prints its port
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/rsa.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { START_TLS = 1, COMMIT = 2, VERIFY = 4, SIGN = 8 };
enum { MESSAGE_MAX = 32 << 20, RSA_BITS = 2048 };

/* The client sends this and `upload` bytes, and gets `download` bytes back. */
struct request {
    uint32_t actions, upload, download;
};

static unsigned char message[MESSAGE_MAX], digest[32], signature[RSA_BITS / 8];
static EVP_PKEY_CTX *signer, *verifier;
static int data_file;

static void require(int is_ok, const char *step) {
    if (!is_ok) {
        fprintf(stderr, "floor: %s failed\n", step);
        exit(1);
    }
}

static int receive(int fd, SSL *tls, void *buffer, size_t size) {
    for (size_t done = 0; done < size;) {
        char *at = (char *)buffer + done;
        ssize_t count = tls ? SSL_read(tls, at, size - done) : read(fd, at, size - done);
        if (count <= 0) return 0;
        done += count;
    }
    return 1;
}

static void sign(void) {
    size_t size = sizeof signature;
    require(EVP_PKEY_sign(signer, signature, &size, digest, sizeof digest) == 1, "signing");
}

static void perform(const struct request *request) {
    unsigned char body_hash[32];
    if (request->actions & (VERIFY | SIGN)) SHA256(message, request->upload, body_hash);
    if (request->actions & SIGN) sign();
    if (request->actions & VERIFY)
        require(EVP_PKEY_verify(verifier, signature, sizeof signature, digest, sizeof digest) == 1, "verifying");
    if (request->actions & COMMIT)
        require(write(data_file, message, request->upload) == request->upload && !fdatasync(data_file), "committing");
}

static void serve(int fd, SSL_CTX *context) {
    SSL *tls = NULL;
    struct request request;
    while (receive(fd, tls, &request, sizeof request)) {
        require(request.upload <= MESSAGE_MAX && request.download <= MESSAGE_MAX, "checking the size");
        require(receive(fd, tls, message, request.upload), "receiving");
        perform(&request);
        if (request.download) {
            ssize_t sent = tls ? SSL_write(tls, message, request.download) : write(fd, message, request.download);
            require(sent == request.download, "replying");
        }
        if (request.actions & START_TLS) {
            tls = SSL_new(context);
            require(SSL_set_fd(tls, fd) && SSL_accept(tls) == 1, "the handshake");
        }
    }
    SSL_free(tls);
    close(fd);
}

int main(int count, char **arguments) {
    require(count == 4, "reading the arguments CERTIFICATE KEY DATA_FILE");
    signal(SIGPIPE, SIG_IGN);
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    require(SSL_CTX_use_certificate_chain_file(context, arguments[1])
            && SSL_CTX_use_PrivateKey_file(context, arguments[2], SSL_FILETYPE_PEM), "loading the certificate");
    SSL_CTX_set_num_tickets(context, 1);
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    require((data_file = open(arguments[3], O_WRONLY | O_CREAT | O_APPEND, 0600)) >= 0, "opening the data file");

    EVP_PKEY *key = EVP_RSA_gen(RSA_BITS);
    signer = EVP_PKEY_CTX_new(key, NULL), verifier = EVP_PKEY_CTX_new(key, NULL);
    require(EVP_PKEY_sign_init(signer) == 1 && EVP_PKEY_verify_init(verifier) == 1, "preparing the DKIM key");
    sign();

    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    require(!setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on)
            && !bind(listener, (struct sockaddr *)&address, size) && !listen(listener, 16)
            && !getsockname(listener, (struct sockaddr *)&address, &size), "listening");
    printf("%d\n", ntohs(address.sin_port));
    fflush(stdout);
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0;) serve(fd, context);
    return 1;
}
