"""OAUTHBEARER with keys from a file and from an identity provider."""
import pathlib
import socket
import time

import confluent_kafka
import jwt
import pytest
from certificate_authority import CertificateAuthority
from cluster import PATIENCE_SECONDS, wait_for
from secured import RefusedError, SaslClient, secure
from tokens import SigningKey, TokenServer, jwks, oauth_config, write_jwks

OLD, NEW = SigningKey("old"), SigningKey("new", "ES256")


@pytest.fixture
def make_broker(make_cluster):
    def make(source, **config):
        cluster = make_cluster(size=1, **oauth_config(source), **config)
        return secure(cluster, tokens={"sasl": ["OAUTHBEARER"], "allow_plain_without_tls": True}).brokers[1]

    return make


def started(broker):
    broker.cluster.start()
    return broker


def listening(broker):
    """Starts a broker that may never get keys."""
    broker.start()
    broker.wait_for_log(" listens")
    return broker


def accepts(broker, token):
    with SaslClient(broker.kafka_port) as client:
        try:
            client.log_in_by_token(token)
            return True
        except RefusedError as error:
            refusal = (error.code, error.message)
        assert refusal == (58, '{"status":"invalid_token"}')
        assert client.is_closed()
        return False


def wait_for_line(broker, text):
    wait_for(lambda: broker.log_has(text), f"the log line: {text}")


def test_good_tokens_pass_and_the_log_alone_explains_the_others(make_broker, tmp_path):
    keys = [OLD, NEW, *(SigningKey(name, name) for name in ("RS512", "PS256", "ES384", "ES512"))]
    broker = started(make_broker(write_jwks(tmp_path / "jwks", *keys)))
    assert all(accepts(broker, key.token("ann", groups=["x" * 100] * 50)) for key in keys)
    claims = jwt.decode(OLD.token("ann"), options={"verify_signature": False})
    for reason, token in {
        "no signed JWT": jwt.encode(claims, None, "none"),
        "algorithm is none of": jwt.encode(claims, OLD.jwk()["n"], "HS256", {"kid": "old"}),
        "signature is wrong": SigningKey("new", "ES256").token("ann"),
        "has expired": OLD.token("ann", lifetime_s=-100),
        "not valid yet": OLD.token("ann", nbf=time.time() + 1000),
        "oauth_issuer": OLD.token("ann", iss="other"),
        "oauth_audience": OLD.token("ann", aud=["other"]),
    }.items():
        assert not accepts(broker, token)
        wait_for_line(broker, reason)
        assert token[-30:] not in broker.log()
    assert broker.metric("flotilla_authentications_total", 'mechanism="OAUTHBEARER",result="refused"') == 7


def test_librdkafka_produces_as_the_user_of_the_chosen_claim(make_broker, tmp_path):
    broker = started(make_broker(write_jwks(tmp_path / "jwks", OLD), oauth_principal_claim="azp", authorization="true",
                                 auto_create_topics="true"))
    producer = confluent_kafka.Producer({
        "bootstrap.servers": broker.kafka, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
        "oauth_cb": lambda _: (OLD.token("nobody", azp="admin"), time.time() + 3600)})
    errors = []
    producer.produce("orders", b"first", on_delivery=lambda error, _: errors.append(error))
    producer.flush(PATIENCE_SECONDS)
    assert errors == [None]


def test_a_file_rotates_and_withdraws_keys_and_survives_damage(make_broker, tmp_path):
    path = write_jwks(tmp_path / "jwks", OLD)
    (tmp_path / "link").symlink_to(path)
    broker = started(make_broker(tmp_path / "link"))
    write_jwks(path, NEW)
    wait_for(lambda: accepts(broker, NEW.token("ann")), "the new key")
    assert not accepts(broker, OLD.token("ann"))
    path.write_text("{")
    wait_for_line(broker, "the old keys stay in use")
    assert accepts(broker, NEW.token("ann"))
    write_jwks(path)
    wait_for(lambda: broker.metric("flotilla_oauth_keys") == 0, "the empty set")
    assert broker.is_ready()
    assert not accepts(broker, NEW.token("ann"))


@pytest.mark.parametrize(("content", "message"), [(None, "No such file"), (b"", "no JSON"), (jwks(), "has no key")])
def test_a_file_without_keys_refuses_the_start(make_broker, tmp_path, content, message):
    if content is not None:
        (tmp_path / "jwks").write_bytes(content)
    broker = make_broker(tmp_path / "jwks")
    broker.start()
    assert broker.ended() != 0
    broker.wait_for_log(message)


def test_plain_http_needs_a_literal_loopback_address(make_broker):
    with TokenServer(OLD) as server:
        broker = make_broker(server.jwks_url.replace("127.0.0.1", "127.1"))  # only a resolver understands this name
        broker.start()
        assert broker.ended() != 0
        broker.wait_for_log("https://")
        assert server.downloads == 0


def test_an_unknown_key_causes_one_download_by_https(make_broker, tmp_path):
    authority = CertificateAuthority(tmp_path)
    issued = authority.issue("provider")
    with TokenServer(OLD, tls=(issued.certificate, issued.key)) as server:
        broker = started(make_broker(server.jwks_url, oauth_jwks_ca=authority.certificate))
        assert accepts(broker, OLD.token("ann"))
        server.keys = [NEW]
        wait_for(lambda: accepts(broker, NEW.token("ann")), "the new key")
        assert server.downloads == 2
        assert not accepts(broker, OLD.token("ann"))


@pytest.mark.parametrize(("is_trusted", "message"), [(True, "subject name"), (False, "local issuer")])
def test_a_provider_must_prove_its_name(make_broker, tmp_path, is_trusted, message):
    authority = CertificateAuthority(tmp_path)
    issued = authority.issue("provider", hosts=["other.invalid" if is_trusted else "127.0.0.1"])
    with TokenServer(OLD, tls=(issued.certificate, issued.key)) as server:
        trust = {"oauth_jwks_ca": authority.certificate} if is_trusted else {}
        broker = listening(make_broker(server.jwks_url, **trust))
        wait_for_line(broker, "certificate is refused")
        broker.wait_for_log(message)
        assert (server.downloads, broker.metric("flotilla_oauth_keys")) == (0, 0)


def redirect(url):
    return f"HTTP/1.1 302 Found\r\nLocation: {url}\r\n\r\n".encode()


def test_keys_arrive_by_http_1_1_in_chunks_behind_a_redirect_and_a_proxy(make_broker, tmp_path):
    authority, keys = CertificateAuthority(tmp_path), jwks(OLD)
    issued = authority.issue("provider", hosts=["provider.invalid"])
    with TokenServer() as first, TokenServer(tls=(issued.certificate, issued.key)) as provider, TokenServer() as proxy:
        first.raw_answer = redirect("https://provider.invalid/jwks")
        provider.raw_answer = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + b"".join(
            b"%x\r\n%s\r\n" % (len(chunk), chunk) for chunk in (keys[:10], keys[10:], b""))
        proxy.tunnel_port = provider.server_port
        broker = make_broker(first.jwks_url, oauth_jwks_ca=authority.certificate)
        address = f"http://127.0.0.1:{proxy.server_port}"
        broker.environment.update(http_proxy=address, https_proxy=address, no_proxy="", NO_PROXY="")
        listening(broker)
        wait_for(lambda: broker.log_has("the keys of oauth_jwks") or broker.log_has("cannot read"), "the download")
        assert first.requests == provider.requests == ["GET /jwks HTTP/1.1"]
        assert proxy.requests == ["CONNECT provider.invalid:443 HTTP/1.1"]
        assert accepts(broker, OLD.token("ann"))


@pytest.mark.parametrize(("has_tls", "host", "message"), [(True, "127.0.0.1", "from https:// to http://"),
                                                         (False, "ann@127.0.0.1", "without a user")])
def test_a_redirect_keeps_tls_and_the_rules_for_addresses(make_broker, tmp_path, has_tls, host, message):
    authority = CertificateAuthority(tmp_path)
    issued = authority.issue("provider")
    with TokenServer(tls=has_tls and (issued.certificate, issued.key)) as first, TokenServer(OLD) as plain:
        first.raw_answer = redirect(plain.jwks_url.replace("127.0.0.1", host))
        wait_for_line(listening(make_broker(first.jwks_url, oauth_jwks_ca=authority.certificate)), message)
        assert plain.downloads == 0


def test_only_an_address_loads_libcurl(make_broker, tmp_path):
    def has_libcurl(source):
        broker = started(make_broker(source, sandbox="off"))
        return "libcurl" in pathlib.Path(f"/proc/{broker.process.pid}/maps").read_text()

    with TokenServer(OLD) as server:
        assert (has_libcurl(write_jwks(tmp_path / "jwks", OLD)), has_libcurl(server.jwks_url)) == (False, True)


def test_an_address_without_a_usable_libcurl_refuses_the_start(make_broker, tmp_path):
    (tmp_path / "libcurl.so.4").write_text("no library")
    with TokenServer(OLD) as server:
        broker = make_broker(server.jwks_url)
        broker.environment["LD_LIBRARY_PATH"] = tmp_path
        broker.start()
        assert broker.ended() == 2
        broker.wait_for_log("oauth_jwks: cannot load libcurl")


def test_a_broker_without_keys_is_neither_ready_nor_healthy(make_cluster):
    with TokenServer(OLD) as good, TokenServer(OLD) as down:
        down.raw_answer = b"HTTP/1.1 503 Down\r\n\r\n"
        cluster = make_cluster(size=2, **oauth_config(good.jwks_url), oauth_jwks_refresh_ms=100)
        secure(cluster, tokens={"sasl": ["OAUTHBEARER"], "allow_plain_without_tls": True})
        whole, keyless = cluster.brokers.values()
        keyless.extra["oauth_jwks"] = down.jwks_url
        for broker in (whole, keyless):
            listening(broker)
        wait_for(whole.is_ready, "the broker with keys")
        wait_for(lambda: "oauth_jwks" in (keyless.status("/v1/cluster")["waits_for"] or ""), "the reason")
        assert not keyless.is_ready()
        wait_for(lambda: "Broker 2 has no keys for tokens" in whole.get("/v1/health"), "the other broker's verdict")
        health = cluster.tool("cluster", "health", check=False)
        assert (health.returncode, "Broker 1 has no keys" in health.stdout) == (3, False)
        down.raw_answer = None
        wait_for(keyless.is_ready, "the keys")


def test_the_old_keys_outlast_bad_answers(make_broker):
    with TokenServer(OLD) as server:
        broker = started(make_broker(server.jwks_url, oauth_jwks_refresh_ms=100))
        assert accepts(broker, OLD.token("ann"))
        for message, answer in {
            "HTTP status 500": b"500 Broken\r\n\r\n" + jwks(NEW),
            "redirects too often": f"302 Found\r\nLocation: {server.jwks_url}\r\n\r\n".encode(),
            "incomplete": b"200 OK\r\nContent-Length: 9999\r\n\r\n" + jwks(NEW),
            "more than 262144 bytes": b"200 OK\r\n\r\n" + jwks(NEW).ljust(262145),
        }.items():
            server.raw_answer = b"HTTP/1.1 " + answer
            wait_for_line(broker, message)
            assert accepts(broker, OLD.token("ann"))
        assert broker.metric("flotilla_oauth_jwks_failures_total") >= 4
        server.raw_answer = b"HTTP/1.1 200 OK\r\nPolicy: " + b"x" * 9000 + b"\r\n\r\n" + jwks(NEW)
        wait_for(lambda: accepts(broker, NEW.token("ann")), "keys without Content-Length")


def test_a_silent_provider_is_given_up_and_holds_up_neither_start_nor_stop(make_broker):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(PATIENCE_SECONDS)
        broker = listening(make_broker(f"http://127.0.0.1:{silent.getsockname()[1]}/jwks"))
        with silent.accept()[0], silent.accept()[0]:
            wait_for_line(broker, "the server takes too long")
            assert broker.stop() == 0
