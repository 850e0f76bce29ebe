/* SPDX-License-Identifier: Apache-2.0
 *
 * test_tls.c -- streams under TLS: who gets in, with which names, and that bytes survive.
 */
#include "io/tls.h"

#include "base/memory.h"
#include "certificates.h"
#include "directory.h"
#include "echo.h"
#include "io/file.h"
#include "io/tls_bridge.h"
#include "io/tls_subject.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <netinet/in.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define LIMIT_MS 20000
#define MIB (1024u * 1024u)
#define BOTH_USAGES "serverAuth,clientAuth"

/* Everything one connection needs: a CA, another one, and the two ends' keys. */
struct fixture {
    struct directory directory;
    struct ca *ca;
    struct ca *stranger;
    struct echo echo;
    struct io_tls *server;
    struct io_tls *client;
};

static const struct certificate_wish good_server = {"flotilla://broker/1", BOTH_USAGES, false};
static const struct certificate_wish good_client = {"flotilla://broker/2", BOTH_USAGES, false};

static void fixture_begin(struct fixture *fixture)
{
    memset(fixture, 0, sizeof *fixture);
    directory_begin(&fixture->directory);
    fixture->ca = ca_new(directory_join(&fixture->directory, "ca.pem"));
    fixture->stranger = ca_new(directory_join(&fixture->directory, "stranger.pem"));
    echo_begin(&fixture->echo);
}

static struct io_tls *fixture_tls(struct fixture *fixture, struct ca *signer,
                                  const struct certificate_wish *wish, bool verify_peer)
{
    char error[300] = "";
    struct io_tls_options options = {
        .ca_path = directory_join(&fixture->directory, "ca.pem"),
        .verify_peer = verify_peer,
    };
    if (wish != NULL) {
        options.certificate_path = directory_join(&fixture->directory, "peer.pem");
        options.key_path = directory_join(&fixture->directory, "peer.key");
        ca_issue(signer, wish, options.certificate_path, options.key_path);
    }
    struct io_tls *tls = io_tls_new(&options, error, sizeof error);
    assert_string_equal(error, "");
    assert_non_null(tls);
    return tls;
}

static void fixture_end(struct fixture *fixture)
{
    echo_end(&fixture->echo);
    io_tls_free(fixture->server);
    io_tls_free(fixture->client);
    ca_free(fixture->ca);
    ca_free(fixture->stranger);
    directory_end(&fixture->directory);
}

static void fixture_begin_good(struct fixture *fixture)
{
    fixture_begin(fixture);
    fixture->server = fixture_tls(fixture, fixture->ca, &good_server, true);
    fixture->client = fixture_tls(fixture, fixture->ca, &good_client, true);
    echo_listen(&fixture->echo, fixture->server);
    echo_connect(&fixture->echo, fixture->client);
}

static void test_both_ends_know_each_other_and_bytes_survive(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin_good(&fixture);
    echo->stop_after = 9 * MIB;
    echo_send_pattern(echo->client, 0, 9 * MIB); /* queued before the handshake */
    assert_true(echo_run(echo, LIMIT_MS));
    assert_int_equal(echo->client_received, 9 * MIB);
    assert_false(echo->is_mismatched);
    assert_int_equal(io_stream_peer_uri_count(echo->client), 1);
    assert_string_equal(io_stream_peer_uri(echo->client, 0), "flotilla://broker/1");
    assert_string_equal(echo->server_uri, "flotilla://broker/2");
    io_stream_close(echo->client);
    assert_true(echo_run(echo, LIMIT_MS));
    assert_string_equal(echo->client_reason, "");
    assert_string_equal(echo->server_reason, "");
    assert_int_equal(echo->client_closed, 1);
    assert_int_equal(echo->server_closed, 1);
    fixture_end(&fixture);
}

static void test_an_intermediate_ca_is_enough(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_begin(&fixture);
    struct ca *root = fixture.ca;
    /* In the root's file: nobody has the root's certificate. */
    fixture.ca = ca_new_under(root, directory_join(&fixture.directory, "ca.pem"));
    ca_free(root);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, true);
    fixture.client = fixture_tls(&fixture, fixture.ca, &good_client, true);
    echo_listen(&fixture.echo, fixture.server);
    echo_connect(&fixture.echo, fixture.client);
    fixture.echo.stop_after = 100;
    echo_send_pattern(fixture.echo.client, 0, 100);
    assert_true(echo_run(&fixture.echo, LIMIT_MS));
    assert_int_equal(fixture.echo.client_received, 100);
    fixture_end(&fixture);
}

static X509 *read_certificate(const char *path)
{
    BIO *file = BIO_new_file(path, "r");
    X509 *certificate = PEM_read_bio_X509(file, NULL, NULL, NULL);
    BIO_free(file);
    assert_non_null(certificate);
    return certificate;
}

/* Asks as the admin port does.  cut_bytes: missing at the end of the certificate. */
static bool judge_client_of(struct fixture *fixture, struct ca *signer, size_t cut_bytes)
{
    const char *path = directory_join(&fixture->directory, "client.pem");
    ca_issue(signer, &good_client, path, directory_join(&fixture->directory, "client.key"));
    X509 *certificate = read_certificate(path);
    uint8_t *bytes = NULL;
    size_t length = (size_t)i2d_X509(certificate, &bytes) - cut_bytes;
    char *subject = io_tls_judge_client(fixture->server, &(struct io_tls_der){bytes, length}, 1);
    bool is_trusted = subject != NULL && strcmp(subject, "CN=test peer") == 0;
    memory_free(subject);
    OPENSSL_free(bytes);
    X509_free(certificate);
    return is_trusted;
}

/* All CA certificates of these tests have one name, and no certificate has a key identifier. */
static void test_two_authorities_of_one_name_are_both_trusted(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_begin(&fixture);
    const char *path = directory_join(&fixture.directory, "second.pem");
    struct ca *second = ca_new(path);
    X509 *certificate = read_certificate(path);
    BIO *file = BIO_new_file(directory_join(&fixture.directory, "ca.pem"), "a");
    assert_int_equal(PEM_write_bio_X509(file, certificate), 1);
    BIO_free(file);
    X509_free(certificate);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, true);
    assert_true(judge_client_of(&fixture, fixture.ca, 0));
    assert_true(judge_client_of(&fixture, second, 0));
    assert_false(judge_client_of(&fixture, second, 1));
    assert_false(judge_client_of(&fixture, fixture.stranger, 0));
    ca_free(second);
    fixture_end(&fixture);
}

static void test_file_ranges_and_small_slices_mix(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    struct io_file *file = NULL;
    fixture_begin_good(&fixture);
    assert_int_equal(
        io_file_open(&file, directory_join(&fixture.directory, "data"), IO_OPEN_CREATE), 0);
    static uint8_t pattern[MIB];
    for (size_t i = 0; i < MIB; i++) {
        pattern[i] = echo_pattern(i);
    }
    assert_int_equal(io_file_write(file, 0, pattern, MIB), 0);
    echo_send_pattern(echo->client, 0, 100);
    io_stream_send_file(echo->client, file, 100, 300000);
    echo_send_pattern(echo->client, 300100, 7);
    io_stream_send_file(echo->client, file, 300107, MIB - 300107);
    io_file_release(file);
    echo->stop_after = MIB;
    assert_true(echo_run(echo, LIMIT_MS));
    assert_int_equal(echo->client_received, MIB);
    assert_false(echo->is_mismatched);
    fixture_end(&fixture);
}

/* A peer the server must refuse.  Under TLS 1.3 the dialling end may be open before it hears of it.
 */
static void assert_client_refused(struct ca *(*signer)(struct fixture *fixture),
                                  const struct certificate_wish *wish, const char *reason)
{
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin(&fixture);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, true);
    fixture.client = fixture_tls(&fixture, signer(&fixture), wish, true);
    echo_listen(echo, fixture.server);
    echo_connect(echo, fixture.client);
    while (echo->refused == 0 || echo->client_closed == 0) {
        assert_true(echo_run(echo, LIMIT_MS));
    }
    assert_int_equal(echo->accepted, 0);
    assert_int_equal(echo->refused, 1);
    assert_int_equal(echo->client_closed, 1);
    assert_non_null(strstr(echo->refused_reason, reason));
    assert_string_not_equal(echo->client_reason, "");
    fixture_end(&fixture);
}

static struct ca *ours(struct fixture *fixture)
{
    return fixture->ca;
}

static struct ca *stranger(struct fixture *fixture)
{
    return fixture->stranger;
}

static void test_a_client_without_certificate_is_refused(void **state)
{
    (void)state;
    assert_client_refused(ours, NULL, "did not return a certificate");
}

static void test_a_client_of_another_ca_is_refused(void **state)
{
    (void)state;
    assert_client_refused(stranger, &good_client, "certificate verify failed");
}

static void test_an_expired_client_is_refused(void **state)
{
    (void)state;
    struct certificate_wish wish = good_client;
    wish.is_expired = true;
    assert_client_refused(ours, &wish, "expired");
}

static void test_a_client_with_a_servers_certificate_is_refused(void **state)
{
    (void)state;
    struct certificate_wish wish = good_client;
    wish.extended_usage = "serverAuth";
    assert_client_refused(ours, &wish, "purpose");
}

/* A server the dialling end must refuse. */
static void assert_server_refused(struct ca *(*signer)(struct fixture *fixture),
                                  const struct certificate_wish *wish, const char *reason)
{
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin(&fixture);
    fixture.server = fixture_tls(&fixture, signer(&fixture), wish, true);
    fixture.client = fixture_tls(&fixture, fixture.ca, &good_client, true);
    echo_listen(echo, fixture.server);
    echo_connect(echo, fixture.client);
    while (echo->client_closed == 0) {
        assert_true(echo_run(echo, LIMIT_MS));
    }
    assert_int_equal(echo->opened, 0);
    assert_int_equal(echo->client_closed, 1);
    assert_non_null(strstr(echo->client_reason, reason));
    fixture_end(&fixture);
}

static void test_bad_servers_are_refused(void **state)
{
    (void)state;
    struct certificate_wish wish = good_server;
    assert_server_refused(stranger, &wish, "certificate verify failed");
    wish.extended_usage = "clientAuth";
    assert_server_refused(ours, &wish, "purpose");
    wish = good_server;
    wish.is_expired = true;
    assert_server_refused(ours, &wish, "expired");
}

static void test_without_verification_a_client_needs_no_certificate_and_has_no_name(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin(&fixture);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, false);
    fixture.client = fixture_tls(&fixture, fixture.ca, NULL, true);
    echo_listen(echo, fixture.server);
    echo_connect(echo, fixture.client);
    echo_send_pattern(echo->client, 0, 1000);
    echo->stop_after = 1000;
    assert_true(echo_run(echo, LIMIT_MS));
    assert_int_equal(io_stream_peer_uri_count(echo->server), 0);
    fixture_end(&fixture);
}

static void test_plain_bytes_on_a_tls_port_are_refused(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin(&fixture);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, true);
    echo_listen(echo, fixture.server);
    echo_connect(echo, NULL);
    echo_send_pattern(echo->client, 0, 1000);
    while (echo->refused == 0) {
        assert_true(echo_run(echo, LIMIT_MS));
    }
    assert_int_equal(echo->accepted, 0);
    assert_string_equal(echo->refused_reason, "TLS: the other side does not use TLS");
    fixture_end(&fixture);
}

/* One end speaks TLS and the other keeps silent. */
static void test_a_handshake_that_goes_nowhere_is_ended(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin(&fixture);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, true);
    echo->patience_ms = 30;
    echo_listen(echo, fixture.server);
    echo_connect(echo, NULL);
    while (echo->refused == 0) {
        assert_true(echo_run(echo, LIMIT_MS));
    }
    assert_string_equal(echo->refused_reason, "timed out during the TLS handshake");
    fixture_end(&fixture);

    fixture_begin(&fixture);
    fixture.client = fixture_tls(&fixture, fixture.ca, &good_client, true);
    echo->patience_ms = 30;
    echo->server_is_silent = true;
    echo_listen(echo, NULL);
    echo_connect(echo, fixture.client);
    while (echo->client_closed == 0) {
        assert_true(echo_run(echo, LIMIT_MS));
    }
    assert_string_equal(echo->client_reason, "timed out during the TLS handshake");
    assert_int_equal(echo->opened, 0);
    fixture_end(&fixture);
}

static void test_closing_a_listener_ends_its_handshakes_silently(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin(&fixture);
    fixture.server = fixture_tls(&fixture, fixture.ca, &good_server, true);
    echo_listen(echo, fixture.server);
    echo_connect(echo, NULL);
    echo->stops_when_opened = true;
    assert_true(echo_run(echo, LIMIT_MS));
    echo_run(echo, 10);
    io_listener_close(echo->listener);
    echo->listener = NULL;
    assert_true(echo_run(echo, LIMIT_MS));
    assert_int_equal(echo->client_closed, 1);
    assert_int_equal(echo->refused, 0);
    assert_int_equal(echo->accepted, 0);
    fixture_end(&fixture);
}

static void test_key_and_certificate_files_are_checked(void **state)
{
    (void)state;
    struct fixture fixture;
    char error[300];
    fixture_begin(&fixture);
    struct io_tls_options options = {
        .ca_path = directory_join(&fixture.directory, "ca.pem"),
        .certificate_path = directory_join(&fixture.directory, "peer.pem"),
        .key_path = directory_join(&fixture.directory, "peer.key"),
        .verify_peer = true,
    };
    assert_null(io_tls_new(&options, error, sizeof error));
    assert_non_null(strstr(error, options.certificate_path));
    ca_issue(fixture.ca, &good_server, options.certificate_path, options.key_path);
    static const struct {
        mode_t mode;
        bool is_good;
    } modes[] = {{0644, false}, {0604, false}, {0660, false}, {0601, false},
                 {0440, true},  {0640, true},  {0400, true},  {0600, true}};
    for (size_t i = 0; i < sizeof modes / sizeof modes[0]; i++) {
        assert_int_equal(chmod(options.key_path, modes[i].mode), 0);
        struct io_tls *tls = io_tls_new(&options, error, sizeof error);
        assert_int_equal(tls != NULL, modes[i].is_good);
        assert_true(tls != NULL || strstr(error, options.key_path) != NULL);
        io_tls_free(tls);
    }
    const char *other_key = directory_join(&fixture.directory, "other.key");
    ca_issue(fixture.ca, &good_server, directory_join(&fixture.directory, "other.pem"), other_key);
    const char *right_key = options.key_path;
    options.key_path = other_key;
    assert_null(io_tls_new(&options, error, sizeof error));
    assert_non_null(strstr(error, other_key));
    options.key_path = right_key;
    options.ca_path = "/no/such.pem";
    assert_null(io_tls_new(&options, error, sizeof error));
    assert_non_null(strstr(error, "/no/such.pem"));
    fixture_end(&fixture);
}

static void test_a_key_with_a_passphrase_is_refused_without_asking(void **state)
{
    (void)state;
    struct fixture fixture;
    char error[300];
    fixture_begin(&fixture);
    struct io_tls_options options = {
        .certificate_path = directory_join(&fixture.directory, "peer.pem"),
        .key_path = directory_join(&fixture.directory, "peer.key"),
    };
    ca_issue(fixture.ca, &good_server, options.certificate_path, options.key_path);
    FILE *file = fopen(options.key_path, "r+");
    EVP_PKEY *key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
    rewind(file);
    assert_int_equal(
        PEM_write_PrivateKey(file, key, EVP_aes_128_cbc(), (unsigned char *)"pass", 4, NULL, NULL),
        1);
    EVP_PKEY_free(key);
    fclose(file);
    assert_null(io_tls_new(&options, error, sizeof error));
    assert_non_null(strstr(error, "passphrase"));
    fixture_end(&fixture);
}

static void test_the_end_of_certificates_is_known(void **state)
{
    (void)state;
    struct fixture fixture;
    char error[300];
    fixture_begin(&fixture);
    int64_t now_s = (int64_t)time(NULL);
    struct io_tls_options options = {
        .ca_path = directory_join(&fixture.directory, "ca.pem"),
        .certificate_path = directory_join(&fixture.directory, "peer.pem"),
        .key_path = directory_join(&fixture.directory, "peer.key"),
        .verify_peer = true,
    };
    ca_issue(fixture.ca, &good_server, options.certificate_path, options.key_path);
    struct io_tls *tls = io_tls_new(&options, error, sizeof error);
    assert_non_null(tls);
    struct io_tls_validity validity = io_tls_validity(tls);
    assert_in_range(validity.certificate_end_s - now_s, 86400 - 60, 86400 + 60);
    assert_in_range(validity.ca_end_s - now_s, 86400 - 60, 86400 + 60);
    io_tls_free(tls);
    struct certificate_wish expired = good_server;
    expired.is_expired = true;
    unlink(options.certificate_path);
    unlink(options.key_path);
    ca_issue(fixture.ca, &expired, options.certificate_path, options.key_path);
    tls = io_tls_new(&options, error, sizeof error);
    assert_non_null(tls); /* an expired certificate only causes a warning */
    assert_true(io_tls_validity(tls).certificate_end_s < now_s);
    io_tls_free(tls);
    fixture_end(&fixture);
}

static void issue_over(struct fixture *fixture, const struct certificate_wish *wish,
                       const struct io_tls_options *files)
{
    unlink(files->certificate_path);
    unlink(files->key_path);
    ca_issue(fixture->ca, wish, files->certificate_path, files->key_path);
}

static void assert_connects(struct fixture *fixture)
{
    struct echo *echo = &fixture->echo;
    int opened = echo->opened;
    echo_connect(echo, fixture->client);
    echo->stops_when_opened = true;
    assert_true(echo_run(echo, LIMIT_MS));
    assert_int_equal(echo->opened, opened + 1);
    io_stream_close(echo->client);
    assert_true(echo_run(echo, LIMIT_MS));
}

static void test_changed_files_are_used_when_they_are_good(void **state)
{
    (void)state;
    struct fixture fixture;
    char error[300];
    fixture_begin(&fixture);
    struct io_tls_options files = {
        .ca_path = directory_join(&fixture.directory, "ca.pem"),
        .certificate_path = directory_join(&fixture.directory, "own.pem"),
        .key_path = directory_join(&fixture.directory, "own.key"),
        .verify_peer = true,
    };
    struct certificate_wish expired = good_server;
    expired.is_expired = true;
    ca_issue(fixture.ca, &expired, files.certificate_path, files.key_path);
    fixture.server = io_tls_new(&files, error, sizeof error);
    fixture.client = fixture_tls(&fixture, fixture.ca, &good_client, true);
    echo_listen(&fixture.echo, fixture.server);
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_UNCHANGED);
    issue_over(&fixture, &good_server, &files);
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_RENEWED);
    assert_true(io_tls_validity(fixture.server).certificate_end_s > (int64_t)time(NULL));
    assert_connects(&fixture);
    unlink(files.key_path); /* half of a pair is there */
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_REFUSED);
    assert_non_null(strstr(error, files.key_path));
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_UNCHANGED);
    assert_connects(&fixture);
    issue_over(&fixture, &good_server, &files);
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_RENEWED);
    assert_connects(&fixture);
    fixture_end(&fixture);
}

static void test_a_certificate_of_somebody_else_is_refused(void **state)
{
    (void)state;
    struct fixture fixture;
    char error[400];
    fixture_begin(&fixture);
    struct io_tls_options files = {
        .ca_path = directory_join(&fixture.directory, "ca.pem"),
        .certificate_path = directory_join(&fixture.directory, "own.pem"),
        .key_path = directory_join(&fixture.directory, "own.key"),
        .verify_peer = true,
        .certificate_uri = "flotilla://broker/1",
    };
    ca_issue(fixture.ca, &good_client, files.certificate_path, files.key_path);
    assert_null(io_tls_new(&files, error, sizeof error));
    assert_non_null(strstr(error, "the URI is flotilla://broker/2, but must be "
                                  "flotilla://broker/1"));
    issue_over(&fixture, &good_server, &files);
    fixture.server = io_tls_new(&files, error, sizeof error);
    assert_non_null(fixture.server);
    issue_over(&fixture, &good_client, &files);
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_REFUSED);
    issue_over(&fixture, &good_server, &files);
    assert_int_equal(io_tls_refresh(fixture.server, &files, error, sizeof error), IO_TLS_RENEWED);
    fixture_end(&fixture);
}

static void test_a_bad_certificate_does_not_replace_a_good_one(void **state)
{
    (void)state;
    struct fixture fixture;
    char error[300];
    fixture_begin(&fixture);
    struct io_tls_options files = {
        .ca_path = directory_join(&fixture.directory, "ca.pem"),
        .certificate_path = directory_join(&fixture.directory, "own.pem"),
        .key_path = directory_join(&fixture.directory, "own.key"),
        .verify_peer = true,
        .certificate_uri = "flotilla://broker/1",
    };
    const struct {
        struct ca *signer;
        struct certificate_wish wish;
        const char *fault;
    } cases[] = {
        {fixture.ca, {"flotilla://broker/1", BOTH_USAGES, true}, "has expired"},
        {fixture.ca, {"flotilla://broker/1", "serverAuth", false}, "both key usages"},
        {fixture.stranger, good_server, "own.pem"},
    };
    issue_over(&fixture, &good_server, &files);
    fixture.server = io_tls_new(&files, error, sizeof error);
    fixture.client = fixture_tls(&fixture, fixture.ca, &good_client, true);
    echo_listen(&fixture.echo, fixture.server);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        do { /* the clock of files is coarse */
            ca_issue(cases[i].signer, &cases[i].wish, files.certificate_path, files.key_path);
        } while (io_tls_refresh(fixture.server, &files, error, sizeof error) == IO_TLS_UNCHANGED);
        assert_int_equal(io_tls_readings(fixture.server), 1);
        assert_non_null(strstr(error, cases[i].fault));
    }
    assert_connects(&fixture);
    fixture_end(&fixture);
}

/* ---- Clients that take one step at a time ---- */

static void fixture_begin_for_strangers(struct fixture *fixture, uint32_t handshakes_max)
{
    fixture_begin(fixture);
    fixture->server = fixture_tls(fixture, fixture->ca, &good_server, false);
    fixture->echo.handshakes_max = handshakes_max;
    fixture->echo.patience_ms = LIMIT_MS;
    echo_listen(&fixture->echo, fixture->server);
}

static SSL *stepper_new(const struct echo *echo)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(io_listener_address(echo->listener).port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(BIO_socket_nbio(fd, 1), 1);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    SSL_CTX_free(context);
    BIO *socket = BIO_new_socket(fd, BIO_CLOSE);
    SSL_set_bio(ssl, socket, socket);
    return ssl;
}

static void stepper_greet(struct echo *echo, SSL *ssl)
{
    char byte = 0;
    assert_int_equal(SSL_connect(ssl), -1);
    while (recv(SSL_get_fd(ssl), &byte, 1, MSG_PEEK) < 0) {
        echo_run(echo, 1);
    }
}

static void stepper_finish(struct echo *echo, SSL *ssl)
{
    int accepted = echo->accepted;
    for (int i = 0; i < LIMIT_MS && echo->accepted == accepted; i++) {
        (void)SSL_connect(ssl);
        echo_run(echo, 1);
    }
    assert_int_equal(echo->accepted, accepted + 1);
}

static void test_a_waiting_handshake_displaces_a_stalled_one(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin_for_strangers(&fixture, 1);
    SSL *stalled = stepper_new(echo);
    SSL *good = stepper_new(echo);
    stepper_greet(echo, stalled);
    stepper_finish(echo, good);
    assert_int_equal(echo->refused, 1);
    assert_string_equal(echo->refused_reason, "too slow while other TLS handshakes were waiting");
    fixture_end(&fixture);
    SSL_free(stalled);
    SSL_free(good);
}

static void test_half_a_greeting_takes_no_place(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin_for_strangers(&fixture, 1);
    SSL *half = stepper_new(echo);
    assert_int_equal(send(SSL_get_fd(half), "\x16\x03\x01\x02\x00\x01", 6, 0), 6);
    echo_run(echo, 10);
    SSL *good = stepper_new(echo);
    stepper_finish(echo, good);
    assert_int_equal(echo->refused, 0);
    SSL_free(half);
    assert_true(echo_run(echo, LIMIT_MS));
    assert_string_equal(echo->refused_reason, "closed by the peer during the TLS handshake");
    fixture_end(&fixture);
    SSL_free(good);
}

static void test_a_listener_closes_while_handshakes_compute_and_wait(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    SSL *clients[64];
    const size_t count = sizeof clients / sizeof clients[0];
    fixture_begin_for_strangers(&fixture, 48);
    for (size_t i = 0; i < count; i++) {
        clients[i] = stepper_new(echo);
        assert_int_equal(SSL_connect(clients[i]), -1);
    }
    echo_run(echo, 2);
    io_listener_close(echo->listener);
    echo->listener = NULL;
    for (size_t i = 0; i < count; i++) {
        char bytes[4096];
        ssize_t got = 0;
        while ((got = recv(SSL_get_fd(clients[i]), bytes, sizeof bytes, 0)) > 0 ||
               (got < 0 && errno == EAGAIN)) {
            echo_run(echo, 1);
        }
        SSL_free(clients[i]);
    }
    assert_int_equal(echo->accepted + echo->refused, 0);
    fixture_end(&fixture);
}

static void update_keys(SSL *ssl, int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(SSL_key_update(ssl, SSL_KEY_UPDATE_REQUESTED), 1);
        assert_int_equal(SSL_do_handshake(ssl), 1);
    }
    assert_int_equal(SSL_write(ssl, "x", 1), 1);
}

static void test_keys_are_updated_but_not_without_end(void **state)
{
    (void)state;
    struct fixture fixture;
    struct echo *echo = &fixture.echo;
    fixture_begin_for_strangers(&fixture, 1);
    SSL *client = stepper_new(echo);
    stepper_finish(echo, client);
    update_keys(client, 3);
    update_keys(client, 300);
    for (int i = 0; i < LIMIT_MS && echo->server_closed == 0; i++) {
        echo_run(echo, 1);
    }
    assert_string_equal(echo->server_reason, "TLS: too many requests for new keys");
    assert_int_equal(echo->server_received, 1);
    fixture_end(&fixture);
    SSL_free(client);
}

/* ---- Subjects ---- */

static void add_part(X509_NAME *name, const char *type, const char *value, int length, int set)
{
    assert_int_equal(X509_NAME_add_entry_by_txt(name, type, MBSTRING_UTF8,
                                                (const unsigned char *)value, length, -1, set),
                     1);
}

static void test_subjects_are_written_as_java_writes_them(void **state)
{
    (void)state;
    X509_NAME *name = X509_NAME_new();
    add_part(name, "street", " a ", -1, 0);
    add_part(name, "O", "Zo\xc3\xab,CN=admin", -1, 0);
    add_part(name, "OU", "x", -1, 0);
    add_part(name, "UID", "y", -1, -1);
    add_part(name, "CN", "admin\0+b", 8, 0);
    add_part(name, "emailAddress", "a@b", -1, 0);
    char *subject = io_tls_subject_format(name);
    assert_string_equal(subject, "1.2.840.113549.1.9.1=#1603614062,CN=admin\\00\\+b,OU=x+UID=y,"
                                 "O=Zo\xc3\xab\\,CN\\=admin,STREET=\\ a\\ ");
    memory_free(subject);
    X509_NAME_free(name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_ends_know_each_other_and_bytes_survive),
        cmocka_unit_test(test_an_intermediate_ca_is_enough),
        cmocka_unit_test(test_two_authorities_of_one_name_are_both_trusted),
        cmocka_unit_test(test_file_ranges_and_small_slices_mix),
        cmocka_unit_test(test_a_client_without_certificate_is_refused),
        cmocka_unit_test(test_a_client_of_another_ca_is_refused),
        cmocka_unit_test(test_an_expired_client_is_refused),
        cmocka_unit_test(test_a_client_with_a_servers_certificate_is_refused),
        cmocka_unit_test(test_bad_servers_are_refused),
        cmocka_unit_test(test_without_verification_a_client_needs_no_certificate_and_has_no_name),
        cmocka_unit_test(test_plain_bytes_on_a_tls_port_are_refused),
        cmocka_unit_test(test_a_handshake_that_goes_nowhere_is_ended),
        cmocka_unit_test(test_closing_a_listener_ends_its_handshakes_silently),
        cmocka_unit_test(test_key_and_certificate_files_are_checked),
        cmocka_unit_test(test_a_key_with_a_passphrase_is_refused_without_asking),
        cmocka_unit_test(test_the_end_of_certificates_is_known),
        cmocka_unit_test(test_changed_files_are_used_when_they_are_good),
        cmocka_unit_test(test_a_certificate_of_somebody_else_is_refused),
        cmocka_unit_test(test_a_bad_certificate_does_not_replace_a_good_one),
        cmocka_unit_test(test_a_waiting_handshake_displaces_a_stalled_one),
        cmocka_unit_test(test_half_a_greeting_takes_no_place),
        cmocka_unit_test(test_a_listener_closes_while_handshakes_compute_and_wait),
        cmocka_unit_test(test_keys_are_updated_but_not_without_end),
        cmocka_unit_test(test_subjects_are_written_as_java_writes_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
