/* SPDX-License-Identifier: Apache-2.0
 *
 * certificate.h -- certificate authorities and the certificates that they sign, as PEM files in one
 * directory.  Each <stem>.pem has its key in <stem>.key.
 *
 *   stem             signed by    serves as          names
 *   broker<id>       ca           server and client  flotilla://<cluster>/broker/<id>, hosts
 *   listener-<name>  ca           server             hosts
 *   client-<name>    clients-ca   client             CN=<name> alone
 *
 * Brokers check the CA and the URI of each other.  A client's certificate has neither, and
 * a listener's lacks the URI.
 *
 * Every function says what went wrong (tool_fail) before it returns false.
 *
 * Locality: main thread.
 */
#ifndef CLI_COMMAND_CERTIFICATE_H
#define CLI_COMMAND_CERTIFICATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CERTIFICATE_PATH_BYTES_MAX 1024
#define CERTIFICATE_NAME_BYTES_MAX 64 /* X.509's limit for a common name */
#define CERTIFICATE_DAYS_DEFAULT 825
#define CERTIFICATE_DAYS_MAX 36500

enum certificate_use { CERTIFICATE_BROKER, CERTIFICATE_LISTENER, CERTIFICATE_CLIENT };

struct certificate_authority {
    const char *directory;
    const char *stem;
    struct x509_st *certificate;
    struct evp_pkey_st *key;
};

struct certificate_request {
    enum certificate_use use;
    int64_t broker;   /* for a broker */
    const char *name; /* for a listener or a client */
    const char *cluster;
    const char *hosts; /* separated by commas; NULL: keep those of the old certificate */
    int64_t days;
    bool is_renewal;
};

/* Writes the path of the request's file with the suffix ".pem" or ".key".  Returns path. */
const char *certificate_path(char path[CERTIFICATE_PATH_BYTES_MAX], const char *directory,
                             const struct certificate_request *request, const char *suffix);
/* Checks that neither file of the request exists. */
bool certificate_check_free(const char *directory, const struct certificate_request *request);

/* Returns the CA that signs for a use, neither made nor loaded yet. */
struct certificate_authority certificate_authority_for(const char *directory,
                                                       enum certificate_use use);
const char *certificate_authority_path(char path[CERTIFICATE_PATH_BYTES_MAX],
                                       const struct certificate_authority *ca, const char *suffix);
/* Prints no message. */
bool certificate_authority_exists(const struct certificate_authority *ca);
/* Makes the CA's files, which must not exist. */
bool certificate_authority_make(struct certificate_authority *ca,
                                const struct certificate_request *request);
bool certificate_authority_load(struct certificate_authority *ca);
/* Deals with a CA that expires before the request's certificate.  A renewal renews the
 * CA with the same key, so old and new certificates stay valid.  Other requests get a
 * warning. */
bool certificate_authority_outlive(struct certificate_authority *ca,
                                   const struct certificate_request *request, bool *is_renewed);
void certificate_authority_free(struct certificate_authority *ca);

/* Finds the cluster that the CA belongs to.  Returns false when the CA's name does
 * not say. */
bool certificate_authority_cluster(const struct certificate_authority *ca, char *cluster,
                                   size_t size);

/* Makes a certificate and its key, whose files must not exist.  A renewal replaces
 * the certificate and keeps the key, if the directory has it. */
bool certificate_make(const struct certificate_authority *ca,
                      const struct certificate_request *request);

#endif
