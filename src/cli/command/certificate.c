/* SPDX-License-Identifier: Apache-2.0
 *
 * certificate.c -- see certificate.h.
 */
#include "cli/command/certificate.h"

#include "broker/config/identity.h"
#include "cli/tool/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CA_DAYS 3650         /* outlives the certificates that it signs */
#define CA_SUFFIX " brokers" /* follows the cluster in the CA's name */

/* ---- Files ---- */

const char *certificate_path(char path[CERTIFICATE_PATH_BYTES_MAX], const char *directory,
                             const struct certificate_request *request, const char *suffix)
{
    if (request->use == CERTIFICATE_BROKER) {
        snprintf(path, CERTIFICATE_PATH_BYTES_MAX, "%s/broker%lld%s", directory,
                 (long long)request->broker, suffix);
    } else {
        snprintf(path, CERTIFICATE_PATH_BYTES_MAX, "%s/%s-%s%s", directory,
                 request->use == CERTIFICATE_CLIENT ? "client" : "listener", request->name, suffix);
    }
    return path;
}

const char *certificate_authority_path(char path[CERTIFICATE_PATH_BYTES_MAX],
                                       const struct certificate_authority *ca, const char *suffix)
{
    snprintf(path, CERTIFICATE_PATH_BYTES_MAX, "%s/%s%s", ca->directory, ca->stem, suffix);
    return path;
}

bool certificate_check_free(const char *directory, const struct certificate_request *request)
{
    char path[CERTIFICATE_PATH_BYTES_MAX];
    if (access(certificate_path(path, directory, request, ".pem"), F_OK) == 0 ||
        access(certificate_path(path, directory, request, ".key"), F_OK) == 0) {
        return tool_refuse("%s exists already; use --renew to renew certificates", path);
    }
    return true;
}

/* Writes a new file; fails when the file exists. */
static bool write_new(const char *path, X509 *certificate, EVP_PKEY *key)
{
    int descriptor =
        open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, key != NULL ? 0600 : 0644);
    if (descriptor < 0) {
        return tool_refuse("%s: %s%s", path, strerror(errno),
                           errno == EEXIST ? "; use --renew to renew certificates" : "");
    }
    FILE *file = fdopen(descriptor, "w");
    bool good = key != NULL ? PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1
                            : PEM_write_X509(file, certificate) == 1;
    good = good && fflush(file) == 0 && fsync(descriptor) == 0;
    good = fclose(file) == 0 && good;
    if (!good) {
        tool_fail("%s: the file cannot be written", path);
    }
    return good;
}

/* Replaces a file as a whole or not at all. */
static bool write_certificate_over(const char *path, X509 *certificate)
{
    char beside[CERTIFICATE_PATH_BYTES_MAX + 8];
    snprintf(beside, sizeof beside, "%s.new", path);
    unlink(beside);
    if (!write_new(beside, certificate, NULL)) {
        return false;
    }
    if (rename(beside, path) != 0) {
        return tool_refuse("%s: %s", path, strerror(errno));
    }
    return true;
}

/* Reads the certificate or the key of a PEM file.  Returns NULL after a message, and without a
 * message when the file is missing and is_optional is set. */
static void *read_pem(const char *path, bool is_key, bool is_optional)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        if (!is_optional || errno != ENOENT) {
            tool_fail("%s: %s", path, strerror(errno));
        }
        return NULL;
    }
    void *content = is_key ? (void *)PEM_read_PrivateKey(file, NULL, NULL, NULL)
                           : (void *)PEM_read_X509(file, NULL, NULL, NULL);
    fclose(file);
    if (content == NULL) {
        tool_fail("%s: the file holds no %s in PEM form", path,
                  is_key ? "private key" : "certificate");
    }
    return content;
}

/* ---- Certificates ---- */

static bool add_extension(X509 *certificate, X509 *issuer, int kind, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    bool good = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return good;
}

/* Returns an unsigned certificate with a random serial number. */
static X509 *new_certificate(const char *name, int64_t days, EVP_PKEY *key)
{
    X509 *certificate = X509_new();
    uint8_t serial[16];
    if (key == NULL || certificate == NULL || RAND_bytes(serial, sizeof serial) != 1) {
        X509_free(certificate);
        return NULL;
    }
    serial[0] &= 0x7f;
    BIGNUM *number = BN_bin2bn(serial, sizeof serial, NULL);
    BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate));
    BN_free(number);
    X509_set_version(certificate, X509_VERSION_3);
    X509_gmtime_adj(X509_getm_notBefore(certificate), -60);
    X509_time_adj_ex(X509_getm_notAfter(certificate), (int)days, 0, NULL);
    X509_set_pubkey(certificate, key);
    X509_NAME *subject = X509_get_subject_name(certificate);
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)name, -1, -1,
                               0);
    return certificate;
}

/* ---- The CA ---- */

static X509 *sign_ca(EVP_PKEY *key, const char *name, int64_t days)
{
    X509 *certificate = new_certificate(name, days, key);
    if (certificate == NULL) {
        tool_fail("OpenSSL cannot make a key");
        return NULL;
    }
    X509_set_issuer_name(certificate, X509_get_subject_name(certificate));
    if (!add_extension(certificate, certificate, NID_basic_constraints,
                       "critical,CA:TRUE,pathlen:0") ||
        !add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign") ||
        !add_extension(certificate, certificate, NID_subject_key_identifier, "hash") ||
        X509_sign(certificate, key, EVP_sha256()) == 0) {
        tool_fail("OpenSSL cannot make the authority's certificate");
        X509_free(certificate);
        return NULL;
    }
    return certificate;
}

static int64_t ca_days(const struct certificate_request *request)
{
    return request->days > CA_DAYS ? request->days : CA_DAYS;
}

struct certificate_authority certificate_authority_for(const char *directory,
                                                       enum certificate_use use)
{
    return (struct certificate_authority){.directory = directory,
                                          .stem = use == CERTIFICATE_CLIENT ? "clients-ca" : "ca"};
}

bool certificate_authority_exists(const struct certificate_authority *ca)
{
    char path[CERTIFICATE_PATH_BYTES_MAX];
    return access(certificate_authority_path(path, ca, ".pem"), F_OK) == 0;
}

bool certificate_authority_make(struct certificate_authority *ca,
                                const struct certificate_request *request)
{
    char name[256] = "Flotilla clients";
    char path[CERTIFICATE_PATH_BYTES_MAX];
    if (request->use != CERTIFICATE_CLIENT) {
        snprintf(name, sizeof name, "%s" CA_SUFFIX, request->cluster);
    }
    ca->key = EVP_EC_gen("P-256");
    ca->certificate = sign_ca(ca->key, name, ca_days(request));
    return ca->certificate != NULL &&
           write_new(certificate_authority_path(path, ca, ".pem"), ca->certificate, NULL) &&
           write_new(certificate_authority_path(path, ca, ".key"), NULL, ca->key);
}

bool certificate_authority_load(struct certificate_authority *ca)
{
    char path[CERTIFICATE_PATH_BYTES_MAX];
    ca->certificate = read_pem(certificate_authority_path(path, ca, ".pem"), false, false);
    if (ca->certificate == NULL) {
        return false;
    }
    ca->key = read_pem(certificate_authority_path(path, ca, ".key"), true, false);
    if (ca->key != NULL && X509_check_private_key(ca->certificate, ca->key) != 1) {
        return tool_refuse("%s: the key does not belong to %s.pem in the same directory", path,
                           ca->stem);
    }
    return ca->key != NULL;
}

static void ca_name(const struct certificate_authority *ca, char *name, size_t size)
{
    name[0] = 0;
    X509_NAME_get_text_by_NID(X509_get_subject_name(ca->certificate), NID_commonName, name,
                              (int)size);
}

static bool renew_ca(struct certificate_authority *ca, int64_t days)
{
    char name[256];
    char path[CERTIFICATE_PATH_BYTES_MAX];
    ca_name(ca, name, sizeof name);
    X509 *renewed = sign_ca(ca->key, name, days);
    if (renewed == NULL) {
        return false;
    }
    if (X509_NAME_cmp(X509_get_subject_name(renewed), X509_get_subject_name(ca->certificate)) !=
        0) {
        X509_free(renewed);
        return tool_refuse("%s was not made by this tool: renew it with the one that made it",
                           certificate_authority_path(path, ca, ".pem"));
    }
    X509_free(ca->certificate);
    ca->certificate = renewed;
    return write_certificate_over(certificate_authority_path(path, ca, ".pem"), renewed);
}

void certificate_authority_free(struct certificate_authority *ca)
{
    X509_free(ca->certificate);
    EVP_PKEY_free(ca->key);
}

bool certificate_authority_cluster(const struct certificate_authority *ca, char *cluster,
                                   size_t size)
{
    ca_name(ca, cluster, size);
    size_t length = strlen(cluster);
    size_t suffix_length = strlen(CA_SUFFIX);
    if (length <= suffix_length || strcmp(cluster + length - suffix_length, CA_SUFFIX) != 0) {
        return false;
    }
    cluster[length - suffix_length] = 0;
    return true;
}

bool certificate_authority_outlive(struct certificate_authority *ca,
                                   const struct certificate_request *request, bool *is_renewed)
{
    int days = 0;
    int seconds = 0;
    ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(ca->certificate));
    /* Days are rounded down, so a CA that was made a moment ago has one day less. */
    bool expires_first = days < request->days - 1;
    *is_renewed = expires_first && request->is_renewal;
    if (expires_first && !request->is_renewal) {
        fprintf(stderr,
                "flotilla: the authority expires in %d days, and all certificates with it: use "
                "--renew\n",
                days);
    }
    return !*is_renewed || renew_ca(ca, ca_days(request));
}

/* ---- Brokers, listeners and clients ---- */

/* Adds the hosts to the certificate, and the URI for a broker, in OpenSSL's notation. */
static bool add_names(X509 *certificate, X509 *issuer, const struct certificate_request *request)
{
    char names[1024] = "";
    int used = 0;
    if (request->use == CERTIFICATE_BROKER) {
        char uri[IDENTITY_URI_BYTES_MAX];
        identity_uri(uri, request->cluster, (uint32_t)request->broker);
        used = snprintf(names, sizeof names, "URI:%s", uri);
    }
    char *copy = strdup(request->hosts);
    char *rest = copy;
    for (char *host = strtok_r(copy, TOOL_LIST_SEPARATORS, &rest);
         host != NULL && used < (int)sizeof names;
         host = strtok_r(NULL, TOOL_LIST_SEPARATORS, &rest)) {
        bool is_address = strspn(host, "0123456789.") == strlen(host) || strchr(host, ':') != NULL;
        used += snprintf(names + used, sizeof names - (size_t)used, "%s%s:%s", used > 0 ? "," : "",
                         is_address ? "IP" : "DNS", host);
    }
    free(copy);
    return used < (int)sizeof names &&
           add_extension(certificate, issuer, NID_subject_alt_name, names);
}

static bool copy_names(X509 *certificate, X509 *from)
{
    int position = X509_get_ext_by_NID(from, NID_subject_alt_name, -1);
    return position >= 0 && X509_add_ext(certificate, X509_get_ext(from, position), -1) == 1;
}

static bool sign(const struct certificate_authority *ca, X509 *certificate,
                 enum certificate_use use)
{
    static const char *const purposes[] = {[CERTIFICATE_BROKER] = "serverAuth,clientAuth",
                                           [CERTIFICATE_LISTENER] = "serverAuth",
                                           [CERTIFICATE_CLIENT] = "clientAuth"};
    X509 *issuer = ca->certificate;
    X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
    return add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           add_extension(certificate, issuer, NID_key_usage, "critical,digitalSignature") &&
           add_extension(certificate, issuer, NID_ext_key_usage, purposes[use]) &&
           add_extension(certificate, issuer, NID_subject_key_identifier, "hash") &&
           add_extension(certificate, issuer, NID_authority_key_identifier, "keyid") &&
           X509_sign(certificate, ca->key, EVP_sha256()) != 0;
}

static bool write_files(const char *certificate_file, const char *key_file, X509 *certificate,
                        EVP_PKEY *key, bool is_renewal, bool is_key_kept)
{
    if (!is_key_kept && !write_new(key_file, NULL, key)) {
        return false;
    }
    return is_renewal ? write_certificate_over(certificate_file, certificate)
                      : write_new(certificate_file, certificate, NULL);
}

/* Returns the signed certificate, or NULL.  before: the certificate that is renewed, or NULL. */
static X509 *issue(const struct certificate_authority *ca,
                   const struct certificate_request *request, EVP_PKEY *key, X509 *before)
{
    char name[256];
    if (request->use == CERTIFICATE_BROKER) {
        snprintf(name, sizeof name, "%s broker %lld", request->cluster, (long long)request->broker);
    } else if (request->use == CERTIFICATE_LISTENER) {
        /* The blank keeps clients from taking the common name for one more host. */
        snprintf(name, CERTIFICATE_NAME_BYTES_MAX + 1, "listener %s", request->name);
    } else {
        snprintf(name, sizeof name, "%s", request->name);
    }
    X509 *certificate = new_certificate(name, request->days, key);
    bool good = certificate != NULL;
    if (good && request->use != CERTIFICATE_CLIENT) {
        good = request->hosts != NULL ? add_names(certificate, ca->certificate, request)
                                      : copy_names(certificate, before);
    }
    if (!good || !sign(ca, certificate, request->use)) {
        X509_free(certificate);
        return NULL;
    }
    return certificate;
}

bool certificate_make(const struct certificate_authority *ca,
                      const struct certificate_request *request)
{
    char certificate_file[CERTIFICATE_PATH_BYTES_MAX];
    char key_file[CERTIFICATE_PATH_BYTES_MAX];
    certificate_path(certificate_file, ca->directory, request, ".pem");
    certificate_path(key_file, ca->directory, request, ".key");
    X509 *before = request->is_renewal ? read_pem(certificate_file, false, false) : NULL;
    EVP_PKEY *kept = request->is_renewal ? read_pem(key_file, true, true) : NULL;
    if (request->is_renewal && before == NULL) {
        EVP_PKEY_free(kept);
        return false;
    }
    EVP_PKEY *key = kept != NULL ? kept : EVP_EC_gen("P-256");
    X509 *certificate = issue(ca, request, key, before);
    if (certificate == NULL) {
        tool_fail("OpenSSL cannot make %s; are the --hosts valid?", certificate_file);
    }
    bool good = certificate != NULL && write_files(certificate_file, key_file, certificate, key,
                                                   request->is_renewal, kept != NULL);
    X509_free(before);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return good;
}
