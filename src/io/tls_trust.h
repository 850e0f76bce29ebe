/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_trust.h -- decides which certificates of peers are trusted.  All listeners, the download of
 * keys and the tool ask here, whichever library carries their TLS.
 *
 * Each certificate in a file of CA certificates is trusted, as in a Java trust store: an
 * intermediate one needs no root beside it.  Every revocation list in the file counts, whatever its
 * dates.  The side that dials compares the host name itself.
 *
 * Locality: any thread; a loaded context serves many threads at once.
 */
#ifndef IO_TLS_TRUST_H
#define IO_TLS_TRUST_H

#include <openssl/ssl.h>
#include <stdbool.h>

/* Loads the CA certificates, and makes the handshakes of the context follow the rules above.
 * ca_path: NULL for those of the system.  Returns the fault of the file, or NULL. */
const char *io_tls_trust_load(SSL_CTX *context, const char *ca_path);
/* Makes the context of a library judge as the loaded one does, whatever CA certificates the library
 * gives it.  Returns false when OpenSSL fails. */
bool io_tls_trust_lend(SSL_CTX *loaded, SSL_CTX *borrower);

enum io_tls_peer {
    IO_TLS_PEER_CLIENT,
    IO_TLS_PEER_SERVER,
    IO_TLS_PEER_CONNECTED, /* has passed a handshake, so dates and key usage count no more */
};

/* Judges a certificate outside of a handshake of OpenSSL.  chain: the other certificates that the
 * peer has sent; may be NULL.  Returns X509_V_OK, or the fault. */
int io_tls_trust_verify(SSL_CTX *loaded, X509 *certificate, STACK_OF(X509) * chain,
                        enum io_tls_peer peer);

/* Returns the candidate whose key has signed the certificate, or NULL.  A candidate that has begun
 * goes first, and then the last to end.  candidates may be NULL. */
X509 *io_tls_trust_signer(STACK_OF(X509) * candidates, X509 *certificate);

#endif
