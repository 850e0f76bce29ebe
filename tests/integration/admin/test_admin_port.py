"""A guarded admin port tells strangers only its health, and keeps its limits."""
import base64
import contextlib
import http.client
import json
import pathlib
import signal
import socket
import ssl

import pytest
from certificate_authority import BOTH_USAGES, CertificateAuthority, replace_file
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from secured import ADMIN, ADMIN_PASSWORD, SaslClient, secure
from tokens import SigningKey, oauth_config, write_jwks

TOKEN = "listed-token-0123456789abcdef"
LISTED = f"Bearer {TOKEN}"
KEY = SigningKey(algorithm="ES256")
PAGES = ["/metrics", "/v1/cluster", "/v1/raft"]
ALTER, DESCRIBE = 7, 8
DENY, ALLOW = 2, 3


def basic(user=ADMIN, password=ADMIN_PASSWORD):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class Port:
    """The admin port of a cluster's first broker.  keys: of its listener; none: the key admin_listener."""

    def __init__(self, cluster, **keys):
        self.broker = secure(cluster).brokers[1]
        self.authority = CertificateAuthority(cluster.directory / "authority")
        self.tokens = replace_file(cluster.directory / "tokens", f"# monitoring\n{TOKEN}\n".encode())
        self.broker.extra["admin_tokens_file"] = self.tokens
        self.broker.environment["MALLOC_PERTURB_"] = "165"  # no sanitizer sees a use after free inside GnuTLS
        self.tls = self.authority.context() if keys else None
        if keys:
            own = {"name": "web", "for": "admin", "address": self.broker.admin} | self.authority.listener_keys() | keys
            self.broker.extra["listeners"] = json.dumps([*json.loads(self.broker.extra["listeners"]), own], default=str)

    def start(self, page="/readyz"):
        self.broker.start()
        wait_for(lambda: self.status(path=page) == 200 or not self.broker.is_running(), page)
        assert self.broker.is_running(), self.broker.log()
        return self

    def dial(self, source="127.0.0.1"):
        return socket.create_connection(("127.0.0.1", self.broker.admin_port), PATIENCE_SECONDS, (source, 0))

    def connect(self, source="127.0.0.1"):
        return self.tls.wrap_socket(self.dial(source)) if self.tls else self.dial(source)

    def ask(self, login=None, path="/metrics", method="GET", source="127.0.0.1", more=""):
        more += f"Authorization: {login}\r\n" if login else ""
        with self.connect(source) as connection:
            return exchange(connection, f"{method} {path} HTTP/1.1\r\nHost: broker\r\n{more}\r\n")

    def status(self, *arguments, **options):
        """Returns None when the connection ends without an answer."""
        try:
            return self.ask(*arguments, **options).status
        except (ConnectionError, ssl.SSLError):
            return None

    def administrator(self):
        return SaslClient(self.broker.kafka_port).log_in()


def exchange(connection, request):
    connection.sendall(request.encode())
    with http.client.HTTPResponse(connection) as answer:
        answer.begin()
        answer.text = answer.read().decode()
        return answer


def is_closed(connection):
    connection.setblocking(False)
    try:
        return connection.recv(4096) == b""
    except BlockingIOError:
        return False
    except ConnectionError:
        return True


def add_acl(client, user, operation, permission=ALLOW, host="*"):
    (result,) = client.ask("create_acls", 3, creations=[{
        "resource_type": 4, "resource_name": "kafka-cluster", "resource_pattern_type": 3, "principal": f"User:{user}",
        "host": host, "operation": operation, "permission_type": permission}])["results"]
    assert result["error_code"] == 0


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    directory = tmp_path_factory.mktemp("admin")
    cluster = Cluster(directory, size=1, authorization="true", **oauth_config(write_jwks(directory / "jwks", KEY)))
    try:
        started = Port(cluster, sasl=["SCRAM-SHA-512", "OAUTHBEARER"], client_certificates="wanted").start()
        wait_for(lambda: started.status(basic()) == 200, "the first administrator")
        yield started
    finally:
        cluster.end()


def test_a_stranger_learns_only_the_health(port):
    assert (port.ask(path="/healthz").text, port.ask(path="/readyz").text) == ("ok\n", "ready\n")
    for path in [*PAGES, "/", "/../metrics", "/healthz/../metrics", "/metrics?/healthz", "/%6detrics"]:
        answer = port.ask(path=path)
        assert (answer.status, answer.text) == (401, "authentication is missing or has failed\n")
        assert answer.headers["WWW-Authenticate"].startswith("Basic ")
    assert port.status(path="/healthz", method="POST") == 401


def test_passwords_and_both_kinds_of_token_open_every_page(port):
    for login in (basic(), LISTED, f"Bearer {KEY.token(ADMIN)}"):
        assert [port.status(login, path) for path in [*PAGES, "/../metrics"]] == [200, 200, 200, 404]
    assert port.status(LISTED, method="POST") == 403


def test_wrong_logins_look_alike_and_leave_no_secret_behind(port):
    expired = KEY.token(ADMIN, lifetime_s=-100)
    logins = [basic(password="wrong-secret"), basic('no"body\nlevel=error'), LISTED + "0", f"Bearer {expired}", TOKEN]
    answers = [port.ask(login, source="127.0.0.2") for login in logins]
    assert {(answer.status, answer.text) for answer in answers} == {(401, port.ask().text)}
    wait_for(lambda: port.broker.log_has('reason="malformed header'), "the last audit line")
    told = port.broker.log() + "".join(port.ask(LISTED, path).text for path in PAGES)
    assert 'user="admin" reason="wrong password" address=127.0.0.2:' in told
    for text in ("wrong-secret", ADMIN_PASSWORD, TOKEN, expired[-40:], "\nlevel=error"):
        assert text not in told


def test_neither_the_process_list_nor_describe_configs_shows_a_secret(port):
    process = pathlib.Path("/proc", str(port.broker.process.pid))
    with port.administrator() as client:
        results = client.ask("describe_configs", 4, include_synonyms=True, include_documentation=True, resources=[
            {"resource_type": 4, "resource_name": name, "configuration_keys": None} for name in ("1", "")])["results"]
    shown = (process / "cmdline").read_text() + str(results)
    assert "--config" in shown
    assert "SASL_PLAINTEXT" in shown
    key_file = pathlib.Path(json.loads(port.broker.extra["listeners"])[-1]["tls_key"])
    for secret in (ADMIN_PASSWORD, TOKEN, key_file.read_text().splitlines()[1]):
        assert secret not in shown


def test_acls_and_the_removal_of_a_user_hold_for_the_next_request(port):
    ann = basic("ann", "a:b")
    with port.administrator() as client:
        client.set_password("ann", "a:b")
        wait_for(lambda: port.status(ann) == 403, "a user without rights")
        add_acl(client, "ann", DESCRIBE)
        wait_for(lambda: port.status(ann) == 200, "the right to read")
        assert port.status(ann, method="POST") == 403
        add_acl(client, "ann", ALTER)
        wait_for(lambda: port.status(ann, method="POST") == 405, "the right to change")
        add_acl(client, "ann", DESCRIBE, DENY, "127.0.0.3")
        wait_for(lambda: port.status(ann, source="127.0.0.3") == 403, "the denied host")
        assert port.status(ann) == 200
        client.delete_user("ann")
        wait_for(lambda: port.status(ann) == 401, "the removal")


def test_many_failures_slow_only_their_own_address_down(port):
    wait_for(lambda: port.status(basic(password="guess"), source="127.0.0.4") == 429, "the limit")
    assert port.status(LISTED, source="127.0.0.4") == 200
    assert port.status(basic(), source="127.0.0.5") == 200
    assert 'flotilla_admin_authentications_total{result="throttled"} 1\n' in port.ask(LISTED).text
    wait_for(lambda: port.status(basic(), source="127.0.0.4") == 200, "the next try")


def test_a_certificate_does_not_replace_sasl(port, monkeypatch):
    monkeypatch.setattr(port, "tls", port.authority.context(port.authority.issue(ADMIN)))
    assert (port.status(), port.status(basic())) == (401, 200)


@pytest.mark.parametrize("cookies", [1, 180])
def test_cookies_and_a_token_may_each_have_16_kb(port, cookies):
    """A browser sends the cookies of all programs at localhost."""
    header = "Cookie: " + "; ".join(f"c{number:03}=".ljust(16_000 // cookies - 2, "x") for number in range(cookies))
    assert port.status(LISTED, more=header + "\r\n") == 200
    assert port.status("Bearer " + "x" * 16_384, source="127.0.0.9", more=header + "\r\n") == 401
    assert port.status("Bearer " + "x" * 16_385, source="127.0.0.9") == 431


def test_large_headers_bodies_and_other_protocols_are_refused(port):
    for size in (20_000, 1 << 20):
        assert port.status(LISTED, more=f"X: {'x' * size}\r\n") in (431, None)
    for body in ("Transfer-Encoding: chunked\r\n", "Content-Length: 1000000000000\r\n"):
        answer = port.ask(method="POST", more=body)
        assert (answer.status, answer.will_close) == (401, True)
    for greeting in (b"GET /metrics HTTP/1.0\r\n\r\n", b"SSH-2.0-test\r\n"):
        with port.dial() as connection, contextlib.suppress(ConnectionError):
            connection.sendall(greeting)
            assert b"HTTP" not in connection.makefile("rb").read()
    assert port.status(LISTED) == 200


def test_weak_ciphers_are_refused(port, monkeypatch):
    monkeypatch.setattr(port, "tls", port.authority.context())
    port.tls.maximum_version = ssl.TLSVersion.TLSv1_2
    assert port.status(LISTED) == 200
    port.tls.set_ciphers("ALL:!AESGCM:!AESCCM:!CHACHA20")
    assert port.status(LISTED) is None


def test_silent_strangers_cannot_fill_the_port(port):
    with contextlib.ExitStack() as stack:
        crowd = [stack.enter_context(port.dial(f"127.0.1.{1 + number // 40}")) for number in range(120)]
        assert port.status(LISTED) == 200
        wait_for(lambda: sum(not is_closed(each) for each in crowd) < 64, "the oldest have left")
        assert not is_closed(crowd[111])
        assert all(is_closed(each) for each in crowd[112:])


def test_a_renewed_certificate_serves_new_connections_and_spares_open_ones(port):
    def serial():
        with port.connect() as connection:
            return int(connection.getpeercert()["serialNumber"], 16)

    with port.connect() as old:
        renewed = port.authority.issue("server", days=99.5)
        port.broker.process.send_signal(signal.SIGHUP)
        wait_for(lambda: serial() == renewed.serial, "the new certificate")
        assert exchange(old, "GET /healthz HTTP/1.0\r\n\r\n").status == 200
    assert 'flotilla_listener_certificate_days_left{listener="web"} 99\n' in port.ask(LISTED).text


@pytest.mark.parametrize("demand", ["required", "wanted"])
def test_only_a_good_certificate_names_a_user(make_cluster, tmp_path, demand):
    port = Port(make_cluster(size=1, authorization="true"), client_certificates=demand,
                principal_rules="RULE:^CN=(.*),O=Shop$/$1/")
    authority, subject = port.authority, "CN=admin,O=Shop"
    good, revoked = authority.issue("good", subject), authority.issue("revoked", subject)
    authority.revoke(revoked, days=-1)
    port.tls = authority.context(good)
    port.start()
    cases = [(good, 200), (authority.issue("ann", "CN=ann,O=Shop"), 403), (authority.issue("unmapped"), 401),
             (None, 401 if demand == "wanted" else None), (revoked, None),
             (authority.issue("expired", subject, days=-1), None),
             (authority.issue("for-servers", subject, usages=BOTH_USAGES[:1]), None),
             (CertificateAuthority(tmp_path / "other").issue("foreign", subject), None)]
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        for issued, status in cases:
            port.tls = authority.context(issued)
            port.tls.maximum_version = version
            assert port.status() == status, (version, issued)
    port.tls = authority.context(good)
    failures = 2 * sum(status is None for _, status in cases)
    wait_for(lambda: f"flotilla_admin_tls_handshakes_failed_total {failures}\n" in port.ask().text, "the count")


def test_listed_tokens_work_without_a_controller_and_strangers_get_no_reason(make_cluster):
    port = Port(make_cluster(size=3), sasl=["PLAIN"]).start("/healthz")
    assert (port.status(LISTED), port.status(basic())) == (200, 503)
    assert port.ask(path="/readyz").text == "not ready\n"
    assert "no leader" in port.ask(LISTED, "/readyz").text


def test_the_file_of_tokens_is_followed_and_fails_closed(make_cluster):
    port = Port(make_cluster(size=1)).start()
    assert (port.status(), port.status(basic()), port.status(LISTED)) == (401, 401, 200)
    replace_file(port.tokens, f"{TOKEN}2".encode())
    wait_for(lambda: port.status(LISTED) == 401, "the old token's end")
    assert port.status(LISTED + "2") == 200
    port.tokens.chmod(0o644)
    wait_for(lambda: port.status(LISTED + "2") == 401, "the end of all tokens")
    assert port.status() == 401
    port.broker.stop()
    port.broker.start()
    assert port.broker.ended() != 0
    port.broker.wait_for_log(f"admin_tokens_file {port.tokens}: the file is open to all users")


def test_slow_headers_and_fast_connections_are_cut_off(make_cluster):
    port = Port(make_cluster(size=1, authentication_timeout_ms=500, connections_per_address_per_second_max=2)).start()
    with port.dial("127.0.0.2") as connection:
        def is_cut_off():
            with contextlib.suppress(ConnectionError):
                connection.send(b"x")
            return is_closed(connection)

        connection.sendall(b"GET /healthz HTTP/1.1\r\nX: ")
        wait_for(is_cut_off, "the deadline")
    wait_for(lambda: port.status(source="127.0.0.3") is None, "the rate")


def test_passwords_without_tls_need_the_operators_word(make_cluster):
    port = Port(make_cluster(size=1), sasl=["SCRAM-SHA-256"], tls_certificate="", tls_key="", tls_ca="")
    port.broker.start()
    assert port.broker.ended() != 0
    port.broker.wait_for_log("allow_plain_without_tls")
