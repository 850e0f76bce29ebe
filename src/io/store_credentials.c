/* SPDX-License-Identifier: Apache-2.0
 *
 * store_credentials.c -- see store_credentials.h.
 */
#define _GNU_SOURCE
#include "io/store_credentials.h"

#include "base/memory.h"
#include "io/loop.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define DOCUMENT_BYTES_MAX 32768
#define ASK_MS_MAX 10000L
#define ASK_PAUSE_NS NS_PER_SECOND /* at least, between two renewals */
#define RENEWAL_PAUSE_NS_MAX (30 * NS_PER_SECOND)
#define LIFE_MS_MAX (12 * 3600 * 1000LL)
#define ROLES_PATH "/latest/meta-data/iam/security-credentials/"

enum source { SOURCE_FILE, SOURCE_WEB_IDENTITY, SOURCE_CONTAINER, SOURCE_INSTANCE_ROLE, SOURCES };

struct store_credentials {
    enum source source;
    char *file;
    char *url;
    char *role_arn;
    const struct io_curl *curl;
    SSL_CTX *trust;

    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t renewed;
    bool is_renewing;
    struct store_keys keys;
    uint64_t asked_ns; /* end of the last renewal */
    uint64_t renew_ns;
    uint64_t expire_ns;          /* 0: no keys yet */
    enum io_store_result result; /* of the last renewal */
    char error[IO_STORE_ERROR_SIZE];
};

/* One reading of the source, with all the secrets that it handles. */
struct renewal {
    const struct store_credentials *credentials;
    struct io_store_job *job;
    char document[DOCUMENT_BYTES_MAX]; /* the last file or answer */
    size_t length;
    char token[DOCUMENT_BYTES_MAX / 2];
    char request[DOCUMENT_BYTES_MAX * 2]; /* a header, or a form */
};

static enum source find_source(const char *name)
{
    static const char *const names[SOURCES] = {"file", "web_identity", "container",
                                               "instance_role"};
    int source = 0;
    while (source < SOURCES && strcmp(name, names[source]) != 0) {
        source++;
    }
    return (enum source)source;
}

const char *store_credentials_check(const struct io_store_options *options)
{
    enum source source = find_source(options->credentials);
    struct io_curl_url url;
    if (source == SOURCES) {
        return "name the source of the credentials: file, web_identity, container or instance_role";
    }
    if (source <= SOURCE_WEB_IDENTITY && *options->credentials_file == '\0') {
        return source == SOURCE_FILE ? "name the credentials file, which holds the keys"
                                     : "name the credentials file, which holds the identity token";
    }
    if (source == SOURCE_FILE) {
        return *options->credentials_url == '\0' ? NULL
                                                 : "the source file takes no credentials URL";
    }
    if (!io_curl_parse_url(options->credentials_url, &url)) {
        return "write the credentials URL as http[s]://host[:port]/path, without a user";
    }
    if (source == SOURCE_INSTANCE_ROLE && url.has_path) {
        return "write the credentials URL of instance_role without a path";
    }
    if (source == SOURCE_WEB_IDENTITY && !url.has_tls && !url.is_loopback) {
        return "the credentials URL of web_identity needs https://";
    }
    return source == SOURCE_WEB_IDENTITY && *options->role_arn == '\0'
               ? "name the role ARN that web_identity assumes"
               : NULL;
}

struct store_credentials *store_credentials_new(const struct io_store_options *options,
                                                const struct io_curl *curl, SSL_CTX *trust)
{
    struct store_credentials *credentials = memory_allocate_zeroed(sizeof *credentials);
    credentials->source = find_source(options->credentials);
    credentials->file = memory_duplicate_string(options->credentials_file);
    credentials->url = memory_duplicate_string(options->credentials_url);
    credentials->role_arn = memory_duplicate_string(options->role_arn);
    credentials->curl = curl;
    credentials->trust = trust;
    pthread_mutex_init(&credentials->mutex, NULL);
    pthread_cond_init(&credentials->renewed, NULL);
    return credentials;
}

void store_credentials_free(struct store_credentials *credentials)
{
    if (credentials == NULL) {
        return;
    }
    pthread_cond_destroy(&credentials->renewed);
    pthread_mutex_destroy(&credentials->mutex);
    memory_free(credentials->file);
    memory_free(credentials->url);
    memory_free(credentials->role_arn);
    explicit_bzero(credentials, sizeof *credentials);
    memory_free(credentials);
}

/* ---- Files and answers ---- */

/* Like all steps below, returns false after store_job_fail(). */
static bool read_file(struct renewal *renewal)
{
    const char *path = renewal->credentials->file;
    FILE *file = fopen(path, "re");
    int error = errno;
    if (file != NULL) {
        renewal->length = fread(renewal->document, 1, sizeof renewal->document, file);
        error = ferror(file) ? errno : feof(file) ? 0 : EFBIG;
        fclose(file);
    }
    return error == 0 ||
           store_job_fail(renewal->job, IO_STORE_REFUSED, "cannot read credentials file %s: %s",
                          path, strerror(error));
}

static bool take_token(struct renewal *renewal, const char *origin)
{
    return store_read_word(renewal->document, renewal->length, renewal->token,
                           sizeof renewal->token) ||
           store_job_fail(renewal->job, IO_STORE_REFUSED,
                          "%s gives no token or role of one word for the credentials", origin);
}

static size_t take_bytes(char *data, size_t size, size_t count, void *context)
{
    struct renewal *renewal = context;
    if (size * count > sizeof renewal->document - renewal->length) {
        return 0;
    }
    memcpy(renewal->document + renewal->length, data, size * count);
    renewal->length += size * count;
    return size * count;
}

static int is_cancelled(void *job, curl_off_t to_get, curl_off_t got, curl_off_t to_send,
                        curl_off_t sent)
{
    (void)to_get;
    (void)got;
    (void)to_send;
    (void)sent;
    return ((struct io_store_job *)job)->is_cancelled;
}

/* Sends a request to the credentials URL, with a path behind it.  header and form may be NULL. */
static bool ask(struct renewal *renewal, const char *method, const char *path, const char *header,
                const char *form)
{
    const struct store_credentials *credentials = renewal->credentials;
    const struct io_curl *curl = credentials->curl;
    char address[4096];
    char detail[CURL_ERROR_SIZE] = "";
    long status = 0;
    int length = (int)strlen(credentials->url);
    length -= *path == '/' && credentials->url[length - 1] == '/';
    snprintf(address, sizeof address, "%.*s%s", length, credentials->url, path);
    struct curl_slist *headers = header != NULL ? curl->slist_append(NULL, header) : NULL;
    CURL *easy = curl->easy_init();
    bool is_set = easy != NULL && io_curl_aim(easy, address, credentials->trust);
    if (credentials->source != SOURCE_WEB_IDENTITY) {
        curl->easy_setopt(easy, CURLOPT_PROXY, ""); /* the address is one of this machine's link */
    }
    if (form != NULL) {
        curl->easy_setopt(easy, CURLOPT_POSTFIELDS, form);
    }
    curl->easy_setopt(easy, CURLOPT_CUSTOMREQUEST, method);
    curl->easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    curl->easy_setopt(easy, CURLOPT_TIMEOUT_MS, ASK_MS_MAX);
    curl->easy_setopt(easy, CURLOPT_ERRORBUFFER, detail);
    curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_bytes);
    curl->easy_setopt(easy, CURLOPT_WRITEDATA, renewal);
    curl->easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
    curl->easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, is_cancelled);
    curl->easy_setopt(easy, CURLOPT_XFERINFODATA, renewal->job);
    renewal->length = 0;
    CURLcode result = is_set ? curl->easy_perform(easy) : CURLE_FAILED_INIT;
    curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (result != CURLE_OK) {
        store_job_fail(renewal->job, IO_STORE_RETRIABLE, "the source of credentials fails: %s",
                       io_curl_cause(easy, result, detail));
    } else if (status != 200) {
        struct store_fault fault = store_read_fault(renewal->document, renewal->length);
        store_job_fail(renewal->job,
                       status == 429 || status >= 500 ? IO_STORE_RETRIABLE : IO_STORE_REFUSED,
                       "the source of credentials gives no keys (HTTP status %ld%s%s)", status,
                       *fault.code != '\0' ? ", " : "", fault.code);
    }
    curl->easy_cleanup(easy);
    curl->slist_free_all(headers);
    return result == CURLE_OK && status == 200;
}

/* ---- The sources ---- */

static bool ask_web_identity(struct renewal *renewal)
{
    const struct store_credentials *credentials = renewal->credentials;
    if (!read_file(renewal) || !take_token(renewal, credentials->file)) {
        return false;
    }
    char role[1024];
    store_escape(credentials->role_arn, role, sizeof role);
    size_t length = (size_t)snprintf(
        renewal->request, sizeof renewal->request,
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=flotilla"
        "&RoleArn=%s&WebIdentityToken=",
        role);
    store_escape(renewal->token, renewal->request + length, sizeof renewal->request - length);
    return ask(renewal, "POST", "", NULL, renewal->request);
}

static bool ask_container(struct renewal *renewal)
{
    const char *file = renewal->credentials->file;
    if (*file == '\0') {
        return ask(renewal, "GET", "", NULL, NULL);
    }
    if (!read_file(renewal) || !take_token(renewal, file)) {
        return false;
    }
    snprintf(renewal->request, sizeof renewal->request, "Authorization: %s", renewal->token);
    return ask(renewal, "GET", "", renewal->request, NULL);
}

/* IMDSv2: a token for the session, the name of the role, and its keys. */
static bool ask_instance_role(struct renewal *renewal)
{
    char path[256];
    if (!ask(renewal, "PUT", "/latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds: 60", "") ||
        !take_token(renewal, "the instance")) {
        return false;
    }
    snprintf(renewal->request, sizeof renewal->request, "X-aws-ec2-metadata-token: %s",
             renewal->token);
    if (!ask(renewal, "GET", ROLES_PATH, renewal->request, NULL) ||
        !take_token(renewal, "the instance")) {
        return false;
    }
    snprintf(path, sizeof path, ROLES_PATH "%.128s", renewal->token);
    return ask(renewal, "GET", path, renewal->request, NULL);
}

static bool read_source(const struct store_credentials *credentials, struct io_store_job *job,
                        struct store_keys *keys)
{
    static const struct {
        bool (*fetch)(struct renewal *renewal);
        bool (*read)(const char *text, size_t length, struct store_keys *keys);
    } sources[SOURCES] = {
        [SOURCE_FILE] = {read_file, store_read_keys_file},
        [SOURCE_WEB_IDENTITY] = {ask_web_identity, store_read_keys_xml},
        [SOURCE_CONTAINER] = {ask_container, store_read_keys_json},
        [SOURCE_INSTANCE_ROLE] = {ask_instance_role, store_read_keys_json},
    };
    struct renewal renewal = {.credentials = credentials, .job = job};
    bool is_read = sources[credentials->source].fetch(&renewal);
    if (is_read && !sources[credentials->source].read(renewal.document, renewal.length, keys)) {
        is_read = credentials->source == SOURCE_FILE
                      ? store_job_fail(job, IO_STORE_REFUSED,
                                       "credentials file %s needs one line aws_access_key_id = ... "
                                       "and one line aws_secret_access_key = ...",
                                       credentials->file)
                      : store_job_fail(job, IO_STORE_REFUSED,
                                       "the answer of the source of credentials holds no keys");
    }
    explicit_bzero(&renewal, sizeof renewal);
    return is_read;
}

/* ---- Renewal ---- */

/* Called under the mutex, which is free while the source answers.  keys: space for the new ones. */
static void renew(struct store_credentials *credentials, struct io_store_job *job,
                  struct store_keys *keys)
{
    credentials->is_renewing = true;
    pthread_mutex_unlock(&credentials->mutex);
    bool is_read = read_source(credentials, job, keys);
    pthread_mutex_lock(&credentials->mutex);
    uint64_t now_ns = io_monotonic_ns();
    if (is_read) {
        int64_t life_ms = keys->expires_ms != 0 ? keys->expires_ms - time(NULL) * 1000 : INT64_MAX;
        life_ms = life_ms > LIFE_MS_MAX ? LIFE_MS_MAX : life_ms < 0 ? 0 : life_ms;
        credentials->keys = *keys;
        credentials->expire_ns = now_ns + (uint64_t)life_ms * NS_PER_MS;
    }
    uint64_t pause_ns = credentials->expire_ns > now_ns ? (credentials->expire_ns - now_ns) / 2 : 0;
    credentials->renew_ns =
        now_ns + (is_read || pause_ns < RENEWAL_PAUSE_NS_MAX ? pause_ns : RENEWAL_PAUSE_NS_MAX);
    credentials->asked_ns = now_ns;
    credentials->result = job->request->result;
    memcpy(credentials->error, job->request->error, sizeof credentials->error);
    job->request->result = IO_STORE_OK;
    job->request->error[0] = '\0';
    credentials->is_renewing = false;
    pthread_cond_broadcast(&credentials->renewed);
}

bool store_credentials_get(struct store_credentials *credentials, struct io_store_job *job,
                           bool are_stale, struct store_keys *keys)
{
    if (credentials->source == SOURCE_FILE) {
        return read_source(credentials, job, keys);
    }
    pthread_mutex_lock(&credentials->mutex);
    if (are_stale && strcmp(keys->id, credentials->keys.id) == 0) {
        credentials->renew_ns = 0;
        credentials->expire_ns = 0;
    }
    while (credentials->is_renewing && io_monotonic_ns() >= credentials->expire_ns) {
        pthread_cond_wait(&credentials->renewed, &credentials->mutex);
    }
    uint64_t now_ns = io_monotonic_ns();
    bool is_due = now_ns >= credentials->renew_ns &&
                  (credentials->asked_ns == 0 || now_ns >= credentials->asked_ns + ASK_PAUSE_NS);
    if (is_due && !credentials->is_renewing) {
        renew(credentials, job, keys);
    }
    *keys = credentials->keys;
    bool has_keys = credentials->result == IO_STORE_OK || now_ns < credentials->expire_ns ||
                    store_job_fail(job, credentials->result, "%s", credentials->error);
    pthread_mutex_unlock(&credentials->mutex);
    return has_keys;
}
