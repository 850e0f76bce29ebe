"""An S3 server and the sources of its credentials on loopback, which misbehave on command. It checks every signature."""
import base64
import datetime
import hashlib
import hmac
import http.server
import json
import re
import threading
import types
import urllib.parse

SECRET, TOKEN = "mock/secret+key", "mock-session-token"
ROLES = "/latest/meta-data/iam/security-credentials/"


def error(status, code):
    """As some servers do, the answer repeats the credentials."""
    return status, f"<Error><Code>{code}</Code><Message>{SECRET} {TOKEN}</Message></Error>".encode()


def hang_up(handler):
    handler.close_connection = True


def stall(handler):
    handler.rfile.read()  # until the client gives up
    hang_up(handler)


def cut_body(handler):
    handler.wfile.write(b"HTTP/1.1 206 OK\r\nContent-Range: bytes 0-9/10\r\nContent-Length: 10\r\n\r\nxxxxx")
    hang_up(handler)


def signature(request, names, scope, secret):
    """Computes Signature Version 4 as a server does, from the decoded request."""
    query = sorted([urllib.parse.quote(part, safe="") for part in pair] for pair in request.query.items())
    canonical = [request.method, urllib.parse.quote(urllib.parse.unquote(request.path)), "&".join(map("=".join, query)),
                 *(f"{name}:{','.join(request.headers.get_all(name, []))}" for name in sorted(names)), "",
                 ";".join(sorted(names)), request.headers["x-amz-content-sha256"]]
    text = ["AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, hashlib.sha256("\n".join(canonical).encode()).hexdigest()]
    key = f"AWS4{secret}".encode()
    for part in *scope.split("/"), "\n".join(text):
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def serve(self):
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            return hang_up(self)
        mock, address = self.server, urllib.parse.urlsplit(self.path)
        request = types.SimpleNamespace(method=self.command, path=address.path, headers=self.headers, body=body,
                                        query=dict(urllib.parse.parse_qsl(address.query, keep_blank_values=True)))
        is_for_bucket = "x-amz-content-sha256" in self.headers
        with mock.lock:
            (mock.requests if is_for_bucket else mock.key_requests).append(request)
            script = mock.script if is_for_bucket else mock.key_script
            answer = is_for_bucket and (mock.check_signature(request) or mock.fault(request))
            if not answer:
                answer = script.pop(0) if script else (mock.serve_bucket if is_for_bucket else mock.serve_keys)(request)
        if callable(answer):
            return answer(self)
        status, body, *headers = answer
        self.send_response(status)
        for name, value in *headers, ("Content-Length", len(body)):
            self.send_header(name, value)
        self.end_headers()
        return self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = serve


class MockBucket(http.server.ThreadingHTTPServer):
    """script, key_script: the next answers, each (status, body, headers...) or a function of the handler.
    fault: a function of a request to the bucket, which returns such an answer or None."""
    request_queue_size = 128

    def __init__(self, directory, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.endpoint = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}"
        self.lock = threading.Lock()
        self.objects, self.requests, self.script, self.key_requests, self.key_script = {}, [], [], [], []
        self.issued_keys, self.key_life_seconds = 0, 3600
        self.secret, self.region, self.fault = SECRET, "us-east-1", lambda request: None
        (directory / "secrets").mkdir()
        self.credentials_file = directory / "secrets" / "credentials"
        self.credentials_file.write_text(f"aws_access_key_id = key0\naws_secret_access_key = {SECRET}\n")

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """A client may hang up at any time."""

    def settings(self):
        return {"archive_url": "s3://bucket/p", "archive_endpoint": self.endpoint,
                "archive_credentials_file": self.credentials_file}

    def source(self, name):
        """Returns the settings for keys from an address, and makes the credentials file its token."""
        self.credentials_file.write_text("identity+1\n")
        return self.settings() | {"archive_credentials": name, "archive_role_arn": "arn:aws:iam::1:role/a",
                                  "archive_credentials_url": self.endpoint + ("/v1/abc-def" if name == "container" else "/")}

    def last_key_id(self):
        return re.search(r"Credential=(\w+)/", self.requests[-1].headers["Authorization"])[1]

    def check_signature(self, request):
        """Returns the refusal, or None."""
        parts = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=[^/]+/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                             request.headers.get("Authorization", ""))
        sent = datetime.datetime.strptime(request.headers["x-amz-date"], "%Y%m%dT%H%M%S%z")
        if not parts or parts[1] != f"{sent:%Y%m%d}/{self.region}/s3/aws4_request":
            return error(400, "AuthorizationHeaderMalformed")
        if abs(datetime.datetime.now(datetime.timezone.utc) - sent) > datetime.timedelta(minutes=15):
            return error(403, "RequestTimeTooSkewed")
        names = parts[2].split(";")
        if any(re.match("host|content-md5|x-amz-", name) and name not in names for name in map(str.lower, request.headers)):
            return error(403, "AccessDenied")
        return None if parts[3] == signature(request, names, parts[1], self.secret) else error(403, "SignatureDoesNotMatch")

    def serve_bucket(self, request):
        key = request.path.removeprefix("/bucket/")
        if "list-type" in request.query:
            return self.serve_list(request.query)
        if request.method == "PUT":
            if base64.b64decode(request.headers["Content-MD5"]) != hashlib.md5(request.body).digest():
                return error(400, "BadDigest")
            self.objects[key] = request.body
            return 200, b""
        if request.method == "DELETE":
            self.objects.pop(key, None)
            return 204, b""
        if key not in self.objects:
            return error(404, "NoSuchKey")
        first, last = map(int, re.findall(r"\d+", request.headers["Range"]))
        if not (part := self.objects[key][first:last + 1]):
            return error(416, "InvalidRange")
        return 206, part, ("Content-Range", f"bytes {first}-{first + len(part) - 1}/{len(self.objects[key])}")

    def serve_list(self, query):
        """Lists backwards, and begins with an empty page."""
        prefix, now = query.get("prefix", ""), datetime.datetime.now(datetime.timezone.utc).isoformat()
        entries = {}
        for key, content in self.objects.items():
            folder, slash, _ = key.removeprefix(prefix).partition("/")
            if key.startswith(prefix) and slash and "delimiter" in query:
                entries[prefix + folder + slash] = f"<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>"
            elif key.startswith(prefix):
                entries[key] = f"<Contents><Key>{key}</Key><LastModified>{now}</LastModified><Size>{len(content)}</Size></Contents>"
        before = query.get("continuation-token", "").removeprefix("+=")
        keys = sorted((key for key in entries if key < before), reverse=True)[:400]
        following = f"<NextContinuationToken>+={keys[-1] if keys else '~'}</NextContinuationToken>"
        is_last = bool(before) and len(keys) < 400
        return 200, (f"<ListBucketResult><IsTruncated>{str(not is_last).lower()}</IsTruncated>{'' if is_last else following}"
                     f"{''.join(map(entries.get, keys))}</ListBucketResult>").encode()

    def serve_keys(self, request):
        if request.path == "/latest/api/token":
            is_proper = request.method == "PUT" and "X-aws-ec2-metadata-token-ttl-seconds" in request.headers
            return (200, b"session") if is_proper else (400, b"")
        if request.path.startswith(ROLES) and request.headers["X-aws-ec2-metadata-token"] != "session":
            return 401, b""
        if request.path == ROLES:
            return 200, b"the-role\n"
        self.issued_keys += 1
        end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=self.key_life_seconds)
        keys = {"AccessKeyId": f"key{self.issued_keys}", "SecretAccessKey": SECRET, "Expiration": f"{end:%Y-%m-%dT%H:%M:%SZ}"}
        if request.method == "GET":
            return 200, json.dumps(keys | {"Token": TOKEN}).encode()
        text = "".join(f"<{name}>{value}</{name}>" for name, value in (keys | {"SessionToken": TOKEN}).items())
        for name in "Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse":
            text = f"<{name}>{text}</{name}>"
        return 200, text.encode()
