/* SPDX-License-Identifier: Apache-2.0
 *
 * key_store.c -- see key_store.h.
 */
#include "cli/tool/key_store.h"

#include "cli/tool/line_reader.h"
#include "cli/tool/tool.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define DASHES "-----"
#define PEM_LINE_LENGTH 64
#define JKS_MARK "\xfe\xed\xfe\xed"
#define JCEKS_MARK "\xce\xce\xce\xce"

/* Functions that return a text return the fault, or NULL. */

struct content {
    EVP_PKEY *key;
    STACK_OF(X509) * certificates; /* the key's own comes first */
    STACK_OF(X509_CRL) * revocations;
};

/* ---- PEM ---- */

static BIO *open_text(struct line text)
{
    return BIO_new_mem_buf(text.data, (int)text.length);
}

static const char *read_pem(const struct key_store *store, struct line text,
                            struct content *content)
{
    char *passphrase = (char *)(store->key_password != NULL ? store->key_password : "");
    BIO *in = open_text(text);
    STACK_OF(X509_INFO) *blocks = PEM_X509_INFO_read_bio(in, NULL, NULL, passphrase);
    BIO_free(in);
    if (blocks == NULL) {
        return "a block of the PEM text is damaged";
    }
    content->certificates = sk_X509_new_null();
    content->revocations = sk_X509_CRL_new_null();
    for (int i = 0; i < sk_X509_INFO_num(blocks); i++) {
        X509_INFO *block = sk_X509_INFO_value(blocks, i);
        if (block->x509 != NULL && sk_X509_push(content->certificates, block->x509) > 0) {
            block->x509 = NULL;
        }
        if (block->crl != NULL && sk_X509_CRL_push(content->revocations, block->crl) > 0) {
            block->crl = NULL;
        }
    }
    sk_X509_INFO_pop_free(blocks, X509_INFO_free);
    if (!store->needs_key) {
        return NULL;
    }
    in = open_text(text);
    content->key = PEM_read_bio_PrivateKey(in, NULL, NULL, passphrase);
    BIO_free(in);
    bool is_encrypted = memmem(text.data, text.length, "ENCRYPTED", strlen("ENCRYPTED")) != NULL;
    return content->key == NULL && is_encrypted ? "ssl.key.password is wrong or missing" : NULL;
}

/* A properties file joins continued lines, and OpenSSL needs them apart. */
static void break_lines(const char *text, BIO *out)
{
    for (int column = 0; text != NULL && *text != 0; text++) {
        const char *end = strncmp(text, DASHES, strlen(DASHES)) == 0
                              ? strstr(text + strlen(DASHES), DASHES)
                              : NULL;
        if (end != NULL) {
            BIO_printf(out, "%s%.*s" DASHES "\n", column > 0 ? "\n" : "", (int)(end - text), text);
            text = end + strlen(DASHES) - 1;
            column = 0;
        } else if (!isspace((unsigned char)*text)) {
            column = (column + 1) % PEM_LINE_LENGTH;
            BIO_printf(out, "%c%s", *text, column == 0 ? "\n" : "");
        }
    }
}

static const char *read_inline(const struct key_store *store, struct content *content)
{
    BIO *lines = BIO_new(BIO_s_secmem());
    char *data = NULL;
    break_lines(store->certificates, lines);
    break_lines(store->key, lines);
    long length = BIO_get_mem_data(lines, &data);
    const char *fault =
        length > 0 ? read_pem(store, (struct line){data, (size_t)length}, content) : NULL;
    BIO_free(lines);
    return fault;
}

/* ---- Files ---- */

/* Older releases of Java encrypt certificates with RC2, which only the legacy provider has. */
static const char *read_pkcs12(const struct key_store *store, PKCS12 *file, struct content *content)
{
    X509 *own = NULL;
    OSSL_PROVIDER *legacy = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    bool is_read = PKCS12_parse(file, store->password, &content->key, &own, &content->certificates);
    if (legacy != NULL) {
        OSSL_PROVIDER_unload(legacy);
    }
    if (!is_read) {
        return PKCS12_verify_mac(file, store->password, -1)
                   ? "a key has another password than the store, or a cipher that OpenSSL lacks"
                   : "the store's password is wrong or missing";
    }
    if (content->certificates == NULL) {
        content->certificates = sk_X509_new_null();
    }
    if (own != NULL && sk_X509_unshift(content->certificates, own) <= 0) {
        X509_free(own);
    }
    return NULL;
}

static bool has_mark(struct line bytes, const char *mark)
{
    return bytes.length >= strlen(mark) && memcmp(bytes.data, mark, strlen(mark)) == 0;
}

static const char *read_bytes(const struct key_store *store, struct line bytes,
                              struct content *content)
{
    const unsigned char *der = (const unsigned char *)bytes.data;
    PKCS12 *file = d2i_PKCS12(NULL, &der, (long)bytes.length);
    ERR_clear_error();
    const char *fault =
        file != NULL ? read_pkcs12(store, file, content) : read_pem(store, bytes, content);
    PKCS12_free(file);
    return fault;
}

static bool check(const struct key_store *store, const char *fault)
{
    if (fault != NULL && store->location != NULL) {
        tool_usage("%s.location %s: %s", store->name, store->location, fault);
    } else if (fault != NULL) {
        tool_usage("%s: %s", store->name, fault);
    }
    return fault == NULL;
}

static bool read_file(const struct key_store *store, struct content *content)
{
    struct line_reader reader;
    struct line bytes;
    bool is_read = false;
    line_reader_open(&reader, store->location);
    if (!line_reader_rest(&reader, &bytes)) {
        (void)check(store, reader.error);
    } else if (has_mark(bytes, JKS_MARK) || has_mark(bytes, JCEKS_MARK)) {
        tool_usage("%s.location must be PKCS#12 or PEM, not JKS; name the result of this command: "
                   "keytool -importkeystore -srckeystore '%s' -destkeystore '%s.p12' "
                   "-deststoretype PKCS12",
                   store->name, store->location, store->location);
    } else {
        is_read = check(store, read_bytes(store, bytes, content));
        explicit_bzero(reader.buffer, reader.end);
    }
    line_reader_close(&reader);
    return is_read;
}

/* ---- The result ---- */

static const char *fault_of(const struct key_store *store, const struct content *content)
{
    if (sk_X509_num(content->certificates) <= 0) {
        return "the store holds no certificate in PEM or PKCS#12";
    }
    if (store->needs_key && content->key == NULL) {
        return "the store holds no private key";
    }
    return store->needs_key && X509_check_private_key(sk_X509_value(content->certificates, 0),
                                                      content->key) != 1
               ? "the key does not belong to the first certificate"
               : NULL;
}

static const char *write_pem(const struct key_store *store, const struct content *content,
                             char path[KEY_STORE_PATH_BYTES])
{
    int descriptor = memfd_create(store->name, MFD_CLOEXEC);
    if (descriptor < 0) {
        return strerror(errno);
    }
    BIO *out = BIO_new_fd(descriptor, BIO_NOCLOSE);
    bool is_good =
        out != NULL && (!store->needs_key ||
                        PEM_write_bio_PrivateKey(out, content->key, NULL, NULL, 0, NULL, NULL));
    for (int i = 0; is_good && i < sk_X509_num(content->certificates); i++) {
        is_good = PEM_write_bio_X509(out, sk_X509_value(content->certificates, i));
    }
    for (int i = 0; is_good && i < sk_X509_CRL_num(content->revocations); i++) {
        is_good = PEM_write_bio_X509_CRL(out, sk_X509_CRL_value(content->revocations, i));
    }
    BIO_free(out);
    if (!is_good) {
        close(descriptor);
        return "OpenSSL cannot convert the store to PEM";
    }
    snprintf(path, KEY_STORE_PATH_BYTES, "/proc/self/fd/%d", descriptor);
    return NULL;
}

bool key_store_open(const struct key_store *store, char path[KEY_STORE_PATH_BYTES])
{
    if (store->location != NULL && (store->certificates != NULL || store->key != NULL)) {
        return check(store, "the settings also hold the store as PEM; keep one of the two");
    }
    struct content content = {0};
    bool is_read = store->location != NULL ? read_file(store, &content)
                                           : check(store, read_inline(store, &content));
    bool is_open = is_read && check(store, fault_of(store, &content)) &&
                   check(store, write_pem(store, &content, path));
    EVP_PKEY_free(content.key);
    sk_X509_pop_free(content.certificates, X509_free);
    sk_X509_CRL_pop_free(content.revocations, X509_CRL_free);
    ERR_clear_error();
    return is_open;
}
