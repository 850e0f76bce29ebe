/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_files.c -- see tls_files.h.
 */
#include "io/tls_files.h"

#include "base/memory.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXAMINED_BYTES_MAX (1024 * 1024)
#define BEGIN "-----BEGIN "
#define UTF_8_MARK "\xef\xbb\xbf"
#define JAVA_KEY_STORE_MARK "\xfe\xed\xfe\xed"
#define DER_SEQUENCE 0x30

const char *io_tls_error_text(void)
{
    unsigned long code = ERR_peek_error();
    const char *text = ERR_SYSTEM_ERROR(code) ? strerror((int)ERR_GET_REASON(code))
                                              : ERR_reason_error_string(code);
    return text != NULL ? text : "unknown error";
}

/* ---- Causes ---- */

static bool is_pkcs12(const char *text, size_t length)
{
    const unsigned char *bytes = (const unsigned char *)text;
    PKCS12 *store = d2i_PKCS12(NULL, &bytes, (long)length);
    bool is_read = store != NULL;
    PKCS12_free(store);
    return is_read;
}

/* Names the form of a file without a PEM block. */
static const char *fault_of_form(const char *text, size_t length, enum io_tls_file_kind kind)
{
    if (length == 0) {
        return "the file is empty, but must be PEM";
    }
    if (text_begins_with(text, JAVA_KEY_STORE_MARK)) {
        return "the file is a Java key store, but must be PEM: convert it with keytool "
               "-importkeystore, then openssl pkcs12 -nodes";
    }
    if (text[0] == DER_SEQUENCE && is_pkcs12(text, length)) {
        return "the file is PKCS#12, but must be PEM: convert it with openssl pkcs12 -nodes";
    }
    if (text[0] == DER_SEQUENCE) {
        return kind == IO_TLS_FILE_KEY
                   ? "the file is DER, but must be PEM: convert it with openssl pkey -inform DER"
                   : "the file is DER, but must be PEM: convert it with openssl x509 -inform DER";
    }
    if (text_begins_with(text, "\xff\xfe") || text_begins_with(text, "\xfe\xff") ||
        strlen(text) < 2) {
        return "the file is UTF-16, but must be PEM in UTF-8: convert it with iconv -f UTF-16";
    }
    return "the file must be PEM, but has no line with -----BEGIN";
}

/* Returns NULL when the text looks right. */
static const char *fault_of_blocks(const char *text, enum io_tls_file_kind kind)
{
    text += text_begins_with(text, UTF_8_MARK) ? strlen(UTF_8_MARK) : 0;
    for (const char *at = strstr(text, BEGIN); at != NULL; at = strstr(at + 1, BEGIN)) {
        const char *end = strstr(at, "-----END ");
        if (at != text && at[-1] != '\n') {
            return "the lines of PEM must not be indented or quoted: remove all before -----BEGIN "
                   "and the lines below";
        }
        if (end == NULL) {
            return "the PEM file is cut off: the line with -----END is missing";
        }
        if (end < at + strcspn(at, "\n")) {
            return "the PEM file has lost its line breaks";
        }
    }
    if (kind == IO_TLS_FILE_CERTIFICATES) {
        return strstr(text, "CERTIFICATE-----") == NULL ? "the PEM file holds no certificate"
                                                        : NULL;
    }
    if (strstr(text, "PRIVATE KEY-----") == NULL) {
        return "the PEM file holds no private key";
    }
    return strstr(text, "ENCRYPTED") != NULL
               ? "the key has a passphrase; store the key without one (openssl pkey)"
               : NULL;
}

const char *io_tls_file_fault(const char *path, enum io_tls_file_kind kind)
{
    /* libssl refuses a sound file for its content, such as a weak key. */
    const char *otherwise = ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL
                                ? io_tls_error_text()
                                : "a block of the PEM file is damaged";
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0) {
        return strerror(errno);
    }
    char *text = memory_allocate_zeroed(EXAMINED_BYTES_MAX + 1);
    ssize_t length = read(descriptor, text, EXAMINED_BYTES_MAX);
    const char *fault = length < 0                    ? strerror(errno)
                        : strstr(text, BEGIN) == NULL ? fault_of_form(text, (size_t)length, kind)
                                                      : fault_of_blocks(text, kind);
    close(descriptor);
    OPENSSL_cleanse(text, length > 0 ? (size_t)length : 0);
    memory_free(text);
    ERR_clear_error();
    return fault != NULL ? fault : otherwise;
}

/* ---- Blocks that OpenSSL skips ---- */

/* A block may have lost its first or its last line, or end inside the first. */
static int count_written_blocks(BIO *file)
{
    char line[256];
    int count = 0;
    bool is_open = false;
    while (BIO_gets(file, line, sizeof line) > 0) {
        if (line[0] == '#' || strstr(line, "KEY-----") != NULL ||
            strstr(line, "PARAMETERS-----") != NULL) {
            continue;
        }
        bool begins = strstr(line, "-----B") != NULL;
        bool ends = strstr(line, "-----END") != NULL;
        count += begins || (ends && !is_open);
        is_open = begins || (is_open && !ends);
    }
    OPENSSL_cleanse(line, sizeof line);
    return count;
}

static int count_readable_blocks(BIO *file)
{
    STACK_OF(X509_INFO) *blocks =
        PEM_X509_INFO_read_bio(file, NULL, io_tls_refuse_passphrase, NULL);
    int count = 0;
    for (int i = 0; i < sk_X509_INFO_num(blocks); i++) {
        const X509_INFO *block = sk_X509_INFO_value(blocks, i);
        count += (block->x509 != NULL) + (block->crl != NULL);
    }
    sk_X509_INFO_pop_free(blocks, X509_INFO_free);
    return count;
}

bool io_tls_file_has_skipped_blocks(const char *path)
{
    struct stat status; /* a pipe can be read only once */
    BIO *file =
        stat(path, &status) == 0 && S_ISREG(status.st_mode) ? BIO_new_file(path, "re") : NULL;
    int written = file != NULL ? count_written_blocks(file) : 0;
    bool has_skipped =
        written > 0 && BIO_seek(file, 0) == 0 && count_readable_blocks(file) < written;
    BIO_free(file);
    ERR_clear_error();
    return has_skipped;
}

/* ---- A certificate and its key ---- */

int io_tls_refuse_passphrase(char *text, int size, int is_writing, void *unused)
{
    (void)text;
    (void)size;
    (void)is_writing;
    (void)unused;
    return -1;
}

/* Returns why the key is not that of the context's certificate, or NULL. */
static const char *fault_of_pair(SSL_CTX *context, const EVP_PKEY *key)
{
    STACK_OF(X509) *chain = NULL;
    if (X509_check_private_key(SSL_CTX_get0_certificate(context), key) == 1) {
        return NULL;
    }
    SSL_CTX_get0_chain_certs(context, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        if (X509_check_private_key(sk_X509_value(chain, i), key) == 1) {
            return "the key's certificate must come first in its file, before the CA certificates";
        }
    }
    return "the key belongs to another certificate";
}

static const char *load_key(SSL_CTX *context, const char *path)
{
    BIO *file = BIO_new_file(path, "r");
    EVP_PKEY *key = NULL;
    if (file != NULL) {
        key = PEM_read_bio_PrivateKey(file, NULL, SSL_CTX_get_default_passwd_cb(context), NULL);
    }
    BIO_free(file);
    const char *fault =
        key != NULL ? fault_of_pair(context, key) : io_tls_file_fault(path, IO_TLS_FILE_KEY);
    if (fault == NULL && SSL_CTX_use_PrivateKey(context, key) != 1) {
        fault = io_tls_error_text();
    }
    EVP_PKEY_free(key);
    return fault;
}

bool io_tls_load_identity(SSL_CTX *context, const char *certificate_path, const char *key_path,
                          char *error, size_t error_size)
{
    ERR_clear_error();
    if (SSL_CTX_use_certificate_chain_file(context, certificate_path) != 1) {
        snprintf(error, error_size, "certificate %s: %s", certificate_path,
                 io_tls_file_fault(certificate_path, IO_TLS_FILE_CERTIFICATES));
        return false;
    }
    const char *fault = load_key(context, key_path);
    if (fault != NULL) {
        snprintf(error, error_size, "private key %s: %s", key_path, fault);
    }
    return fault == NULL;
}
