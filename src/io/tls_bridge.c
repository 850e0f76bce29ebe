/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_bridge.c -- see tls_bridge.h.
 */
#include "io/tls_bridge.h"

#include "base/memory.h"
#include "io/tls_internal.h"
#include "io/tls_subject.h"
#include "io/tls_trust.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

/* Empties the memory BIO into a new text. */
static char *take_text(BIO *memory)
{
    size_t length = BIO_ctrl_pending(memory);
    char *text = memory_allocate_zeroed(length + 1);
    (void)BIO_read(memory, text, (int)length);
    return text;
}

static bool write_all(BIO *memory, STACK_OF(X509) * certificates)
{
    bool good = true;
    for (int i = 0; good && i < sk_X509_num(certificates); i++) {
        good = PEM_write_bio_X509(memory, sk_X509_value(certificates, i)) == 1;
    }
    return good;
}

static bool write_texts(SSL_CTX *context, BIO *memory, struct io_tls_texts *texts)
{
    STACK_OF(X509) *chain = NULL;
    STACK_OF(X509) *named = io_tls_named_cas(context);
    SSL_CTX_get0_chain_certs(context, &chain);
    bool good = write_all(memory, named);
    texts->cas = take_text(memory);
    sk_X509_pop_free(named, X509_free);
    good = good && PEM_write_bio_X509(memory, SSL_CTX_get0_certificate(context)) == 1 &&
           write_all(memory, chain);
    texts->chain = take_text(memory);
    good = good && PEM_write_bio_PrivateKey(memory, SSL_CTX_get0_privatekey(context), NULL, NULL, 0,
                                            NULL, NULL) == 1;
    texts->key = take_text(memory);
    return good;
}

bool io_tls_texts_make(struct io_tls *tls, struct io_tls_texts *texts)
{
    *texts = (struct io_tls_texts){0};
    BIO *memory = BIO_new(BIO_s_secmem());
    const struct io_tls_keys *keys = io_tls_keys_borrow(tls);
    bool good = memory != NULL && write_texts(keys->context, memory, texts);
    io_tls_keys_return(tls);
    BIO_free(memory);
    return good;
}

void io_tls_texts_free(struct io_tls_texts *texts)
{
    if (texts->key != NULL) {
        OPENSSL_cleanse(texts->key, strlen(texts->key));
    }
    memory_free(texts->chain);
    memory_free(texts->key);
    memory_free(texts->cas);
}

static bool add_certificate(STACK_OF(X509) * chain, struct io_tls_der der)
{
    const uint8_t *end = der.data;
    X509 *certificate = d2i_X509(NULL, &end, (long)der.length);
    if (certificate != NULL && end == der.data + der.length &&
        sk_X509_push(chain, certificate) > 0) {
        return true;
    }
    X509_free(certificate);
    return false;
}

char *io_tls_judge_client(struct io_tls *tls, const struct io_tls_der *certificates, size_t count)
{
    char *subject = NULL;
    STACK_OF(X509) *chain = sk_X509_new_null();
    bool is_read = chain != NULL && count > 0;
    for (size_t i = 0; is_read && i < count; i++) {
        is_read = add_certificate(chain, certificates[i]);
    }
    X509 *own = sk_X509_value(chain, 0);
    const struct io_tls_keys *keys = io_tls_keys_borrow(tls);
    if (is_read &&
        io_tls_trust_verify(keys->context, own, chain, IO_TLS_PEER_CLIENT) == X509_V_OK) {
        subject = io_tls_subject_format(X509_get_subject_name(own));
    }
    io_tls_keys_return(tls);
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return subject;
}
