/* SPDX-License-Identifier: Apache-2.0
 *
 * store_transfer.c -- see store_transfer.h.
 */
#include "io/store_transfer.h"

#include "base/memory.h"
#include "base/text.h"
#include "io/store_signature.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LIST_BYTES_MAX ((size_t)4 * 1024 * 1024)
#define ERROR_BYTES_MAX ((size_t)64 * 1024)
#define SOCKET_BUFFER_BYTES (256 * 1024L)
#define ADDRESS_SIZE (4 * IO_STORE_CURSOR_SIZE + 4096)

bool store_transfer_hash(struct io_store_job *job)
{
    const struct io_store_request *request = job->request;
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned length = 0;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_good = context != NULL && EVP_DigestInit_ex(context, EVP_md5(), NULL);
    for (uint32_t i = 0; is_good && i < request->slice_count; i++) {
        is_good =
            EVP_DigestUpdate(context, request->slices[i].data, request->slices[i].length_bytes);
    }
    is_good = is_good && EVP_DigestFinal_ex(context, digest, &length) &&
              EVP_EncodeBlock((unsigned char *)job->transfer->md5, digest, (int)length) > 0;
    EVP_MD_CTX_free(context);
    return is_good || store_job_fail(job, IO_STORE_REFUSED,
                                     "OpenSSL computes no MD5 here, which an upload to S3 needs");
}

/* ---- The bytes ---- */

static size_t give_bytes(char *data, size_t size, size_t count, void *context)
{
    struct io_store_job *job = context;
    const struct io_store_request *request = job->request;
    struct store_attempt *attempt = &job->transfer->attempt;
    attempt->moved_ns = io_monotonic_ns();
    if (attempt->granted_bytes == 0) {
        uint64_t left = job->put_bytes - attempt->sent_bytes;
        attempt->granted_bytes = store_pace(
            job->store, left < size * count ? (size_t)left : size * count, &attempt->resume_ns);
    }
    if (attempt->granted_bytes > 0 && attempt->moved_ns < attempt->resume_ns) {
        attempt->is_paused = true;
        return CURL_READFUNC_PAUSE;
    }
    size_t wanted = attempt->granted_bytes < size * count ? attempt->granted_bytes : size * count;
    for (size_t given = 0; given < wanted;) {
        const struct buf_slice *slice = &request->slices[attempt->slice];
        size_t left = slice->length_bytes - attempt->slice_position;
        size_t bytes = left < wanted - given ? left : wanted - given;
        if (bytes == 0) {
            attempt->slice++;
            attempt->slice_position = 0;
        } else {
            memcpy(data + given, slice->data + attempt->slice_position, bytes);
            attempt->slice_position += bytes;
            given += bytes;
        }
    }
    attempt->granted_bytes -= wanted;
    attempt->sent_bytes += wanted;
    return wanted;
}

/* libcurl sends a request again when a kept connection turns out to be closed. */
static int rewind_content(void *context, curl_off_t position, int origin)
{
    struct store_attempt *attempt = context;
    attempt->slice = 0;
    attempt->slice_position = 0;
    attempt->sent_bytes = 0;
    return position == 0 && origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL;
}

static size_t take_header(char *data, size_t size, size_t count, void *context)
{
    static const char name[] = "Content-Range: bytes ";
    struct store_attempt *attempt = context;
    size_t length = size * count;
    if (length >= sizeof name && strncasecmp(data, name, strlen(name)) == 0) {
        (void)store_read_word(data + strlen(name), length - strlen(name), attempt->range,
                              sizeof attempt->range);
    }
    return length;
}

static long status_of(const struct store_attempt *attempt)
{
    long status = 0;
    attempt->curl->easy_getinfo(attempt->easy, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

/* Gets the size of the object and of the answer.  Returns false unless the answer is the range that
 * was asked for.  A server may answer with the whole object if the range covers it. */
static bool read_range(struct io_store_job *job, size_t *length)
{
    struct io_store_request *request = job->request;
    const struct store_attempt *attempt = &job->transfer->attempt;
    const char *slash = strchr(attempt->range, '/');
    bool is_whole = status_of(attempt) == 200;
    curl_off_t total = slash != NULL ? strtoll(slash + 1, NULL, 10) : -1;
    if (is_whole) {
        attempt->curl->easy_getinfo(attempt->easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &total);
    }
    if (total < 0 || (uint64_t)total < request->position) {
        return false;
    }
    uint64_t left = (uint64_t)total - request->position;
    char expected[sizeof attempt->range];
    *length = left < request->length_bytes ? (size_t)left : request->length_bytes;
    request->object_bytes = (uint64_t)total;
    snprintf(expected, sizeof expected, "%" PRIu64 "-%" PRIu64 "/%" PRIu64, request->position,
             request->position + *length - 1, request->object_bytes);
    return is_whole ? *length == request->object_bytes : strcmp(attempt->range, expected) == 0;
}

/* Returns the buf for the body of the answer, or NULL when the body is not wanted. */
static struct buf *choose_buf(struct io_store_job *job)
{
    struct io_store_request *request = job->request;
    struct store_attempt *attempt = &job->transfer->attempt;
    long status = status_of(attempt);
    size_t length = 0;
    if (request->operation != IO_STORE_GET || (status != 200 && status != 206)) {
        bool is_list = request->operation == IO_STORE_LIST && status == 200;
        attempt->document = buf_new(is_list ? LIST_BYTES_MAX : ERROR_BYTES_MAX);
        return attempt->document;
    }
    attempt->has_content = read_range(job, &length);
    if (attempt->has_content && request->body == NULL) {
        request->body = buf_new(length);
    }
    return attempt->has_content ? request->body : NULL;
}

static size_t take_bytes(char *data, size_t size, size_t count, void *context)
{
    struct io_store_job *job = context;
    struct store_attempt *attempt = &job->transfer->attempt;
    struct buf *buf = attempt->has_content ? job->request->body : attempt->document;
    size_t length = size * count;
    buf = buf != NULL ? buf : choose_buf(job);
    if (buf == NULL || length > buf->capacity_bytes - buf->length_bytes) {
        return 0;
    }
    memcpy(buf->data + buf->length_bytes, data, length);
    buf->length_bytes += length;
    attempt->moved_ns = io_monotonic_ns();
    return length;
}

/* ---- The request ---- */

/* The signature needs the query in sorted order. */
static void write_address(const struct store_server *server, const struct io_store_request *request,
                          char address[ADDRESS_SIZE])
{
    char path[2 * IO_STORE_KEY_SIZE];
    char prefix[3 * sizeof path];
    char cursor[3 * IO_STORE_CURSOR_SIZE];
    snprintf(path, sizeof path, "%s%s", server->prefix, request->key);
    if (request->operation != IO_STORE_LIST) {
        snprintf(address, ADDRESS_SIZE, "%s%s", server->address, path);
        return;
    }
    store_escape(path, prefix, sizeof prefix);
    store_escape(request->cursor != NULL ? request->cursor : "", cursor, sizeof cursor);
    snprintf(address, ADDRESS_SIZE, "%s?%s%s%s%slist-type=2&max-keys=%d&prefix=%s", server->address,
             *cursor != '\0' ? "continuation-token=" : "", cursor, *cursor != '\0' ? "&" : "",
             request->is_shallow ? "delimiter=%2F&" : "", IO_STORE_PAGE_ENTRIES_MAX, prefix);
}

static bool add_header(const struct io_curl *curl, struct store_transfer *transfer,
                       const char *name, const char *value)
{
    char line[sizeof transfer->keys.token + 64];
    snprintf(line, sizeof line, "%s: %s", name, value);
    struct curl_slist *headers = curl->slist_append(transfer->attempt.headers, line);
    transfer->attempt.headers = headers != NULL ? headers : transfer->attempt.headers;
    return headers != NULL;
}

/* Writes the value of the header Host, which omits the usual port.  Returns the rest of the URL. */
static const char *split_address(const char *address, char *host, size_t host_size)
{
    const char *authority = strstr(address, "://") + strlen("://");
    const char *target = strchr(authority, '/');
    snprintf(host, host_size, "%.*s", (int)(target - authority), authority);
    char *port = strrchr(host, ':');
    if (port != NULL && strcmp(port, text_begins_with(address, "https") ? ":443" : ":80") == 0) {
        *port = '\0';
    }
    return target;
}

static bool add_signed_headers(const struct store_server *server, struct io_store_job *job,
                               const char *address)
{
    static const char *const methods[IO_STORE_OPERATIONS] = {[IO_STORE_PUT] = "PUT",
                                                             [IO_STORE_GET] = "GET",
                                                             [IO_STORE_LIST] = "GET",
                                                             [IO_STORE_DELETE] = "DELETE"};
    struct store_transfer *transfer = job->transfer;
    char host[sizeof server->address];
    char now[STORE_TIME_SIZE];
    char authorization[STORE_AUTHORIZATION_SIZE];
    store_signature_time(now);
    const struct store_header headers[] = {
        {"content-md5", transfer->md5},
        {"host", host},
        {"x-amz-content-sha256", STORE_UNSIGNED_PAYLOAD},
        {"x-amz-date", now},
        {"x-amz-security-token", transfer->keys.token},
    };
    const struct store_signed_request request = {
        .method = methods[job->request->operation],
        .target = split_address(address, host, sizeof host),
        .headers = headers,
        .header_count = sizeof headers / sizeof headers[0],
        .time = now,
        .region = server->region,
    };
    bool is_good = store_sign(&request, &transfer->keys, authorization);
    for (size_t i = 0; is_good && i < request.header_count; i++) {
        is_good = *headers[i].value == '\0' ||
                  add_header(server->curl, transfer, headers[i].name, headers[i].value);
    }
    return is_good && add_header(server->curl, transfer, "Authorization", authorization);
}

static bool set_operation(const struct io_curl *curl, struct io_store_job *job)
{
    const struct io_store_request *request = job->request;
    struct store_transfer *transfer = job->transfer;
    CURL *easy = transfer->attempt.easy;
    char range[64];
    switch (request->operation) {
    case IO_STORE_PUT:
        curl->easy_setopt(easy, CURLOPT_UPLOAD, 1L);
        curl->easy_setopt(easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)job->put_bytes);
        curl->easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, SOCKET_BUFFER_BYTES);
        curl->easy_setopt(easy, CURLOPT_READFUNCTION, give_bytes);
        curl->easy_setopt(easy, CURLOPT_READDATA, job);
        curl->easy_setopt(easy, CURLOPT_SEEKFUNCTION, rewind_content);
        curl->easy_setopt(easy, CURLOPT_SEEKDATA, &transfer->attempt);
        break;
    case IO_STORE_GET:
        if (request->body != NULL) {
            request->body->length_bytes = 0;
        }
        snprintf(range, sizeof range, "%" PRIu64 "-%" PRIu64, request->position,
                 request->position + (request->length_bytes < INT64_MAX - request->position
                                          ? request->length_bytes - 1
                                          : INT64_MAX - request->position - 1));
        curl->easy_setopt(easy, CURLOPT_BUFFERSIZE, SOCKET_BUFFER_BYTES);
        return curl->easy_setopt(easy, CURLOPT_RANGE, range) == CURLE_OK;
    case IO_STORE_DELETE:
        return curl->easy_setopt(easy, CURLOPT_CUSTOMREQUEST, "DELETE") == CURLE_OK;
    case IO_STORE_LIST:
        break;
    }
    return true;
}

bool store_transfer_begin(const struct store_server *server, struct io_store_job *job)
{
    const struct io_curl *curl = server->curl;
    struct store_transfer *transfer = job->transfer;
    struct store_attempt *attempt = &transfer->attempt;
    char address[ADDRESS_SIZE];
    CURL *easy = curl->easy_init();
    *attempt = (struct store_attempt){.curl = curl, .easy = easy, .moved_ns = io_monotonic_ns()};
    curl->easy_setopt(easy, CURLOPT_PRIVATE, job);
    curl->easy_setopt(easy, CURLOPT_ERRORBUFFER, attempt->detail);
    curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_bytes);
    curl->easy_setopt(easy, CURLOPT_WRITEDATA, job);
    curl->easy_setopt(easy, CURLOPT_HEADERFUNCTION, take_header);
    curl->easy_setopt(easy, CURLOPT_HEADERDATA, attempt);
    write_address(server, job->request, address);
    return easy != NULL && io_curl_aim(easy, address, server->trust) && set_operation(curl, job) &&
           add_signed_headers(server, job, address) &&
           curl->easy_setopt(easy, CURLOPT_HTTPHEADER, attempt->headers) == CURLE_OK;
}

/* ---- The answer ---- */

struct known_fault {
    const char *codes; /* each between blanks */
    enum io_store_result result;
    const char *meaning;
};

#define STALE_CODES " ExpiredToken TokenRefreshRequired InvalidToken InvalidTokenId "

static const struct known_fault known_faults[] = {
    {STALE_CODES, IO_STORE_RETRIABLE, "the credentials have expired"},
    {" NoSuchBucket ", IO_STORE_REFUSED,
     "the bucket does not exist: create it, or correct the URL"},
    {" InvalidAccessKeyId ", IO_STORE_REFUSED, "the server does not know the access key"},
    {" SignatureDoesNotMatch ", IO_STORE_REFUSED, "the secret key is wrong"},
    {" AccessDenied ", IO_STORE_REFUSED,
     "access is denied: check the keys, and their rights to put, get, list and delete"},
    {" RequestTimeTooSkewed ", IO_STORE_REFUSED,
     "the clocks of this machine and of the server differ too much: set them"},
    {" AuthorizationHeaderMalformed AuthorizationQueryParametersError PermanentRedirect "
     "TemporaryRedirect InvalidRegion ",
     IO_STORE_REFUSED, "the bucket is in another region: correct region and endpoint"},
    {" BadDigest InvalidDigest IncompleteBody ", IO_STORE_RETRIABLE,
     "the content was damaged on its way"},
    {" RequestTimeout OperationAborted ", IO_STORE_RETRIABLE, "the server aborted the request"},
};

static bool is_among(const char *code, const char *codes)
{
    char word[sizeof((struct store_fault *)NULL)->code + 2];
    snprintf(word, sizeof word, " %s ", code);
    return strstr(codes, word) != NULL;
}

static void judge_fault(const struct store_server *server, struct io_store_job *job, long status)
{
    const struct io_store_request *request = job->request;
    const struct buf *document = job->transfer->attempt.document;
    struct store_fault fault = {0};
    if (document != NULL) {
        fault = store_read_fault((const char *)document->data, document->length_bytes);
    }
    /* Any other 404 may come from a proxy or a wrong endpoint, and proves nothing. */
    if (status == 404 && strcmp(fault.code, "NoSuchKey") == 0) {
        if (request->operation == IO_STORE_GET) {
            store_job_fail(job, IO_STORE_MISSING, "%s has no object %s%s", server->address,
                           server->prefix, request->key);
        }
        if (request->operation == IO_STORE_GET || request->operation == IO_STORE_DELETE) {
            return;
        }
    }
    struct known_fault known = {"", IO_STORE_REFUSED, "the server refuses the request"};
    if (status == 408 || status == 429 || (status >= 500 && status != 501)) {
        known = (struct known_fault){"", IO_STORE_RETRIABLE, "the server is busy or unwell"};
    }
    for (size_t i = 0; i < sizeof known_faults / sizeof known_faults[0]; i++) {
        known = is_among(fault.code, known_faults[i].codes) ? known_faults[i] : known;
    }
    job->transfer->has_stale_keys = is_among(fault.code, STALE_CODES);
    store_job_fail(job, known.result, "%s: %s (HTTP status %ld%s%s%s%s)", server->address,
                   known.meaning, status, *fault.code != '\0' ? ", " : "", fault.code,
                   *fault.region != '\0' ? ", region " : "", fault.region);
}

/* Returns false when the answer is not what the request asked for. */
static bool take_answer(const struct store_server *server, struct io_store_job *job, long status)
{
    struct io_store_request *request = job->request;
    const struct buf *document = job->transfer->attempt.document;
    size_t length = 0;
    switch (request->operation) {
    case IO_STORE_GET:
        if (status != 416 && !read_range(job, &length)) {
            return false;
        }
        if (request->body == NULL && length == 0) {
            request->body = buf_new(0);
        }
        return request->body != NULL && request->body->length_bytes == length;
    case IO_STORE_LIST:
        if (document != NULL) {
            request->page = store_read_page((const char *)document->data, document->length_bytes,
                                            server->prefix);
        }
        return request->page != NULL;
    case IO_STORE_PUT:
    case IO_STORE_DELETE:
        break;
    }
    return document == NULL; /* a web page or an error inside a 200 confirms nothing */
}

static void judge(const struct store_server *server, struct io_store_job *job, CURLcode result)
{
    const struct store_attempt *attempt = &job->transfer->attempt;
    long status = status_of(attempt);
    bool is_past_end = status == 416 && job->request->operation == IO_STORE_GET;
    if (status >= 300 && !is_past_end && (result == CURLE_OK || result == CURLE_WRITE_ERROR)) {
        judge_fault(server, job, status);
    } else if (result == CURLE_OPERATION_TIMEDOUT) {
        store_job_fail(job, IO_STORE_RETRIABLE, "%s: the server takes too long", server->address);
    } else if (result == CURLE_PEER_FAILED_VERIFICATION) {
        store_job_fail(job, IO_STORE_REFUSED, "%s: the server's certificate is refused: %s",
                       server->address, attempt->detail);
    } else if (result != CURLE_OK && result != CURLE_WRITE_ERROR) {
        store_job_fail(job, IO_STORE_RETRIABLE, "%s: the connection fails: %s", server->address,
                       io_curl_cause(attempt->easy, result, attempt->detail));
    } else if (result != CURLE_OK || !take_answer(server, job, status)) {
        store_job_fail(job, IO_STORE_RETRIABLE,
                       "%s: the answer is incomplete, or not one of S3: check the endpoint",
                       server->address);
    }
}

void store_transfer_end(const struct store_server *server, struct io_store_job *job,
                        CURLcode result)
{
    struct store_attempt *attempt = &job->transfer->attempt;
    job->transfer->has_stale_keys = false;
    judge(server, job, result);
    server->curl->easy_cleanup(attempt->easy);
    server->curl->slist_free_all(attempt->headers);
    buf_release(attempt->document);
    *attempt = (struct store_attempt){0};
}
