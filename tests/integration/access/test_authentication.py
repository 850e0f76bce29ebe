"""Authenticates by SASL, rightly and wrongly. A broker serves nothing before a login and nothing after its end."""
import contextlib
import re
import select
import struct
import time

import pytest
from kafka import KafkaAdminClient

from certificate_authority import CertificateAuthority
from cluster import Cluster, wait_for
from protocol import frame
from secured import (ADMIN, ADMIN_PASSWORD, PASSWORD_MECHANISMS, SASL_WITHOUT_TLS, RefusedError, SaslClient, Scram,
                     secure)
from tokens import SigningKey, oauth_config, write_jwks

UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED = 33, 34, 58
TOPIC_AUTHORIZATION_FAILED = 29
SESSION_MS = 600_000


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("sasl"), size=1, tls=False, reauthentication_ms=SESSION_MS)
    try:
        yield secure(cluster, sasl=SASL_WITHOUT_TLS, scram={"sasl": ["SCRAM-SHA-256"]}, open={}).start().brokers[1]
    finally:
        cluster.end()


@pytest.fixture
def client(broker):
    with SaslClient(broker.kafka_port) as client:
        yield client


@pytest.fixture
def admin(broker):
    with SaslClient(broker.kafka_port) as client:
        yield client.log_in()


def topics_of(client):
    return [topic["name"] for topic in client.ask("metadata", 1, topics=None)["topics"]]


def is_served(client):
    return bool(client.ask("metadata", 1, topics=[])["brokers"])


def authentications(broker, mechanism, result):
    return broker.metric("flotilla_authentications_total", f'mechanism="{mechanism}",result="{result}"')


@contextlib.contextmanager
def refused(client, code):
    with pytest.raises(RefusedError) as refusal:
        yield refusal
    assert refusal.value.code == code
    assert client.is_closed()


def plain_login(client, password):
    """Returns both requests of a login, for a client that does not wait for answers."""
    return (client.encode("sasl_handshake", 1, mechanism="PLAIN") +
            client.encode("sasl_authenticate", 2, auth_bytes=f"\0{ADMIN}\0{password}".encode()))


def creation(client, topic):
    return client.encode("create_topics", 4, timeout_ms=10000,
                         topics=[{"name": topic, "num_partitions": 1, "replication_factor": 1}])


@pytest.mark.parametrize("version", [None, 0, 1, 2])
@pytest.mark.parametrize("mechanism", PASSWORD_MECHANISMS)
def test_a_right_password_opens_the_connection(broker, mechanism, version):
    before = authentications(broker, mechanism, "accepted")
    with SaslClient(broker.kafka_port, version=version) as client:
        assert client.ask("api_versions", 0)["error_code"] == 0
        assert is_served(client.log_in(mechanism=mechanism))
    assert authentications(broker, mechanism, "accepted") == before + 1


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256"])
def test_a_library_that_sends_bare_tokens_logs_in(broker, mechanism):
    with contextlib.closing(KafkaAdminClient(
            bootstrap_servers=broker.kafka, security_protocol="SASL_PLAINTEXT", sasl_mechanism=mechanism,
            sasl_plain_username=ADMIN, sasl_plain_password=ADMIN_PASSWORD)) as library:
        assert len(library.describe_cluster()["brokers"]) == 1


@pytest.mark.parametrize("mechanism", PASSWORD_MECHANISMS)
def test_a_wrong_password_and_an_unknown_user_get_the_same_late_refusal(broker, mechanism):
    before = authentications(broker, mechanism, "refused")
    messages = set()
    for user in (ADMIN, "nobody"):
        begun = time.monotonic()
        with SaslClient(broker.kafka_port) as client, refused(client, SASL_AUTHENTICATION_FAILED) as refusal:
            client.log_in(user, "guessed-secret", mechanism)
        assert time.monotonic() - begun >= 0.2  # 100 ms before the refusal, and 100 ms more before the end
        messages.add(refusal.value.message)
        broker.wait_for_log(f'listener=sasl mechanism={mechanism} user="{user}" reason=')
    assert len(messages) == 1
    assert authentications(broker, mechanism, "refused") == before + 2
    assert not broker.log_has("guessed-secret")
    assert not broker.log_has(ADMIN_PASSWORD)


@pytest.mark.parametrize("token", [b"", b"\0admin\0wrong"])
def test_a_refused_bare_token_closes_without_an_answer(broker, token):
    with SaslClient(broker.kafka_port, version=None) as client:
        client.handshake("PLAIN")
        client.send(frame(token))
        assert client.is_closed()


def test_a_user_name_cannot_forge_an_audit_line(broker, client):
    with refused(client, SASL_AUTHENTICATION_FAILED):
        client.log_in('x" reason="forged', "wrong", "PLAIN")
    broker.wait_for_log(r'user="x\" reason=\"forged"')


@pytest.mark.parametrize("mechanism", ["GSSAPI", "", "PLAIN"])
def test_a_mechanism_that_is_not_offered_gets_the_list(broker, mechanism):
    with SaslClient(broker.listener_ports["scram"]) as client:
        answer = client.ask("sasl_handshake", 1, mechanism=mechanism)
        assert answer == {"error_code": UNSUPPORTED_SASL_MECHANISM, "mechanisms": ["SCRAM-SHA-256"]}
        assert client.is_closed()


def test_a_second_handshake_is_refused(client):
    client.handshake("PLAIN")
    with refused(client, ILLEGAL_SASL_STATE):
        client.handshake("PLAIN")


def test_a_token_before_the_handshake_is_refused(client):
    with refused(client, ILLEGAL_SASL_STATE):
        client.exchange(f"\0{ADMIN}\0{ADMIN_PASSWORD}".encode())


def test_a_listener_without_sasl_refuses_logins_and_goes_on_serving(broker):
    with SaslClient(broker.listener_ports["open"]) as client:
        assert client.ask("sasl_handshake", 1, mechanism="PLAIN")["error_code"] == ILLEGAL_SASL_STATE
        assert client.ask("sasl_authenticate", 2, auth_bytes=b"x")["error_code"] == ILLEGAL_SASL_STATE
        assert is_served(client)


@pytest.mark.parametrize("steps", [0, 1, 2])
def test_nothing_is_served_before_the_login_is_complete(client, admin, topic_name, steps):
    if steps >= 1:
        client.handshake("SCRAM-SHA-512")
    if steps >= 2:
        client.exchange(Scram("SCRAM-SHA-512", ADMIN, ADMIN_PASSWORD).first)
    client.send(creation(client, topic_name))
    assert client.is_closed()
    assert topic_name not in topics_of(admin)


def test_a_request_behind_a_wrong_password_is_not_run(client, admin, topic_name):
    client.send(plain_login(client, "wrong") + creation(client, topic_name) + plain_login(client, ADMIN_PASSWORD))
    assert client.take("sasl_handshake", 1)["error_code"] == 0
    assert client.take("sasl_authenticate", 2)["error_code"] == SASL_AUTHENTICATION_FAILED
    assert client.is_closed()
    assert topic_name not in topics_of(admin)


@pytest.mark.parametrize("piece", [1, 1000])
def test_a_request_behind_a_right_password_waits_for_the_verdict(client, topic_name, piece):
    data = plain_login(client, ADMIN_PASSWORD) + creation(client, topic_name)
    for start in range(0, len(data), piece):
        client.send(data[start:start + piece])
    assert client.take("sasl_handshake", 1)["error_code"] == 0
    assert client.take("sasl_authenticate", 2)["error_code"] == 0
    assert client.take("create_topics", 4)["topics"][0]["error_code"] == 0


def test_frames_above_64_kib_need_a_login(broker, client, admin):
    request = client.encode("api_versions", 0)[4:]
    client.send(frame(request.ljust(65536, b"\0")))
    assert client.take("api_versions", 0)["error_code"] == 0
    client.send(struct.pack(">i", 65537))
    assert client.is_closed()
    broker.wait_for_log("65537 bytes before authentication")
    admin.send(frame(request.ljust(65537, b"\0")))
    assert admin.take("api_versions", 0)["error_code"] == 0


def test_a_stranger_cannot_ask_for_versions_without_end(client):
    for _ in range(4):
        client.ask("api_versions", 0)
    client.post("api_versions", 0)
    assert client.is_closed()


def test_re_authentication_keeps_the_principal(client, admin):
    admin.set_password("ann", "secret-of-ann")
    assert client.log_in("ann", "secret-of-ann").session_lifetime_ms == SESSION_MS
    with refused(client, SASL_AUTHENTICATION_FAILED):
        client.log_in()


def test_re_authentication_keeps_the_mechanism(admin):
    with refused(admin, UNSUPPORTED_SASL_MECHANISM):
        admin.log_in(mechanism="PLAIN")


def test_an_expired_session_allows_nothing_but_another_login(make_cluster):
    broker = secure(make_cluster(size=1, tls=False, reauthentication_ms=2000)).start().brokers[1]
    with SaslClient(broker.kafka_port) as idle, SaslClient(broker.kafka_port) as careless:
        idle.log_in()
        careless.log_in()
        with pytest.raises(EOFError):
            wait_for(lambda: not is_served(careless), "the end of the session")
        assert is_served(idle.log_in())
    assert broker.metric("flotilla_connections_closed_total", 'reason="session_expired"') == 1
    assert broker.metric("flotilla_reauthentications_total") == 1


def test_a_session_ends_with_its_token(make_cluster, tmp_path):
    key, authority = SigningKey(), CertificateAuthority(tmp_path)
    cluster = make_cluster(size=1, tls=False, oauth_clock_skew_ms=0, **oauth_config(write_jwks(tmp_path / "jwks", key)))
    broker = secure(cluster, tokens={"sasl": ["OAUTHBEARER"], **authority.listener_keys()}).start().brokers[1]
    with contextlib.ExitStack() as stack:
        renewing, careless, late = (stack.enter_context(SaslClient(broker.kafka_port, authority.context()))
                                    for _ in range(3))
        with refused(late, SASL_AUTHENTICATION_FAILED):
            late.log_in_by_token(key.token("ann", lifetime_s=-1))
        for client in (renewing, careless):
            assert 0 < client.log_in_by_token(key.token("ann", lifetime_s=4)).session_lifetime_ms <= 4000
        renewing.log_in_by_token(key.token("ann"))
        with pytest.raises((EOFError, OSError)):
            wait_for(lambda: not is_served(careless), "the end of the session")
        assert is_served(renewing)
    assert broker.metric("flotilla_connections_closed_total", 'reason="session_expired"') == 1
    assert authentications(broker, "OAUTHBEARER", "refused") == 1


def test_the_principal_of_a_certificate_reaches_the_controller_through_any_broker(make_cluster, tmp_path):
    authority = CertificateAuthority(tmp_path)
    keys = {"client_certificates": "wanted", "principal_rules": "RULE:^CN=([^,]*),O=Staff$/$1/L",
            **authority.listener_keys()}
    cluster = make_cluster(size=2, tls=False, authorization="true")
    secure(cluster, certificates=keys, both={**keys, "sasl": ["PLAIN"]}).start()

    def connect(port, subject):
        return SaslClient(port, authority.context(subject and authority.issue("client", subject)))

    def may_create(client, topic):
        client.send(creation(client, topic))
        return {0: True, TOPIC_AUTHORIZATION_FAILED: False}[client.take("create_topics", 4)["topics"][0]["error_code"]]
    for broker in cluster.brokers.values():
        for subject, is_admin in ((None, False), ("CN=Ann,O=Staff", False), ("CN=Admin,O=Staff", True)):
            with connect(broker.kafka_port, subject) as client:
                assert may_create(client, f"by-{broker.number}") == is_admin
        with connect(broker.listener_ports["both"], "CN=Ann,O=Staff") as client:
            assert may_create(client.log_in(mechanism="PLAIN"), f"login-decides-{broker.number}")
        with connect(broker.kafka_port, "CN=admin,O=Guests") as client:
            assert client.is_closed()
        assert [authentications(broker, "certificate", result) for result in ("accepted", "refused")] == [2, 1]


def test_a_connection_survives_a_new_password_but_not_the_deletion_of_its_user(client, admin):
    admin.set_password("bob", "first-of-bob")
    client.log_in("bob", "first-of-bob")
    admin.set_password("bob", "second-of-bob")
    assert is_served(client)
    admin.delete_user("bob")
    admin.set_password("bob", "first-of-bob")
    client.socket.settimeout(10)
    assert client.is_closed()
    assert is_served(admin)


def test_a_password_that_is_changed_during_a_login_does_not_complete_it(client, admin):
    admin.set_password("eve", "leaked")
    scram = Scram("SCRAM-SHA-512", "eve", "leaked")
    client.handshake("SCRAM-SHA-512")
    final = scram.final(client.exchange(scram.first))
    admin.set_password("eve", "renewed")
    with refused(client, SASL_AUTHENTICATION_FAILED):
        client.exchange(final)


def test_a_broker_without_metadata_lets_a_login_wait(make_cluster):
    cluster = secure(make_cluster(size=3, tls=False, authentication_timeout_ms=120_000))
    first, *others = cluster.brokers.values()
    first.start()

    def connect():
        with contextlib.suppress(ConnectionRefusedError):
            return SaslClient(first.kafka_port)
    with wait_for(connect, "the listener") as client:
        client.ask("api_versions", 0)
        client.send(plain_login(client, ADMIN_PASSWORD))
        assert not select.select([client.socket], [], [], 0.3)[0]
        for other in others:
            other.start()
        assert client.take("sasl_handshake", 1)["error_code"] == 0
        assert client.take("sasl_authenticate", 2)["error_code"] == 0


def test_audit_lines_are_limited_and_count_the_refusals_that_they_leave_out(make_cluster):
    broker = secure(make_cluster(size=1, tls=False, shards=1)).start().brokers[1]

    def offend():
        with SaslClient(broker.kafka_port) as client:
            client.post("metadata", 1, topics=[])
            assert client.is_closed()

    def suppressed():
        return [int(count) for count in re.findall(r'msg="authentication refused".* suppressed=(\d+)', broker.log())]

    def lines_tell_all():
        offend()
        counts = suppressed()
        return len(counts) + sum(counts) == authentications(broker, "none", "refused")
    for _ in range(200):
        offend()
    wait_for(lines_tell_all, "a line that counts the others")
    assert sum(suppressed()) > 0
