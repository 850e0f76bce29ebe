"""Every place that judges certificates gives every kind of certificate the same verdict, and explains unfit files."""
import contextlib
import signal
import socket
import ssl
import subprocess

import pytest
from certificate_authority import BOTH_USAGES, CertificateAuthority, Issued, alternative_name, replace_file
from cluster import BUILD, PATIENCE_SECONDS, Cluster, wait_for
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, pkcs12
from messages import Client
from secured import secure

IS_AUTHORITY = [x509.BasicConstraints(True, None)]
TOOL_COMMANDS = {"librdkafka": "produce tried", "own connection": "topic reassign --list",
                 "libcurl": "cluster status"}


def with_chain(issued, *chain):
    replace_file(issued.certificate, issued.certificate.read_bytes() + b"".join(chain))
    return issued


def signed_copy(authority, signer, days, extensions=IS_AUTHORITY):
    """Returns another certificate for the name and key of the authority."""
    return signer.sign(authority.subject, authority.key, (-30, days), extensions).public_bytes(Encoding.PEM)


def key_text(key, encryption=None):
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption or NoEncryption())


def issue_with_weak_key(authority):
    key = rsa.generate_private_key(65537, 1024)
    signed = authority.sign(x509.Name.from_rfc4514_string("CN=weak"), key, (-1, 1),
                            [x509.SubjectAlternativeName([alternative_name("127.0.0.1")])])
    return Issued(replace_file(authority.directory / "weak.pem", signed.public_bytes(Encoding.PEM)),
                  replace_file(authority.directory / "weak.key", key_text(key)), signed.serial_number)


class Kinds:
    """One file of authorities, and a certificate of each kind with the sides on which it is trusted."""

    def __init__(self, directory):
        self.root = root = CertificateAuthority(directory, "root")
        foreign = CertificateAuthority(directory, "foreign")
        old, new, impostor = (CertificateAuthority(directory / age, "namesake") for age in ("old", "new", "impostor"))
        branch, cut, aged, leaf = (CertificateAuthority(directory, name, root) for name in ("branch", "cut", "aged", "leaf"))
        rootless = CertificateAuthority(directory, "rootless", foreign)
        first, second = root.issue("first"), root.issue("second")
        self.file = replace_file(directory / "trusted.pem", b"".join([
            root.pem, old.pem, new.pem, rootless.pem, root.revocation_list(first, first_day=-6),
            root.revocation_list(cut, days=-1), root.revocation_list(second, first_day=-4)]))
        both, neither = {"client", "server"}, set()
        self.all = {
            "good": (root.issue("good"), both),
            "with its intermediate": (with_chain(branch.issue("chained"), branch.pem), both),
            "of an intermediate without root": (rootless.issue("partial"), both),
            "of the old key of a name": (old.issue("ann"), both),
            "of the new key of a name": (new.issue("ann"), both),
            "with an expired copy of the root": (with_chain(root.issue("crossed"), signed_copy(root, foreign, -1)), both),
            "for clients": (root.issue("client", usages=BOTH_USAGES[1:]), {"client"}),
            "for servers": (root.issue("server", usages=BOTH_USAGES[:1]), {"server"}),
            "for another host": (rootless.issue("other", hosts=["other.invalid"]), {"client"}),
            "of a third key of a name": (with_chain(impostor.issue("ann"), impostor.pem), neither),
            "foreign": (foreign.issue("stranger"), neither),
            "expired": (root.issue("expired", days=-1), neither),
            "with a weak key": (issue_with_weak_key(root), neither),
            "revoked by the older list": (first, neither),
            "revoked by the newer list": (second, neither),
            "of a revoked intermediate": (with_chain(cut.issue("orphan"), cut.pem), neither),
            "of an expired intermediate": (with_chain(aged.issue("late"), signed_copy(aged, root, -1)), neither),
            "of a signer that is no authority": (with_chain(leaf.issue("forged"), signed_copy(leaf, root, 9, [])), neither),
        }

    def wrong_verdicts(self, side, trusts):
        return [name for name, (issued, sides) in self.all.items() if trusts(issued) != (side in sides)]


@pytest.fixture(scope="module")
def kinds(tmp_path_factory):
    return Kinds(tmp_path_factory.mktemp("kinds"))


def context_of(issued, protocol):
    context = ssl.SSLContext(protocol)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_ciphers("DEFAULT:@SECLEVEL=0")  # shows the weak key too
    context.load_cert_chain(issued.certificate, issued.key)
    return context


# ---- Places that judge clients ----

def serves_client(broker, context):
    with Client(broker.kafka_port, context) as client:
        return client.ask("api_versions", 0)["error_code"] == 0


def gets_page(client):
    client.send(b"GET /v1/raft HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive\r\n\r\n")
    answer = b""
    while not answer.endswith(b"]}") and (more := client.socket.recv(65536)):
        answer += more
    return answer.startswith(b"HTTP/1.1 200")


def serves_admin(broker, context):
    with Client(broker.listener_ports["admin"], context) as client:
        client.send(b"GET /healthz HTTP/1.0\r\n\r\n")
        return client.socket.recv(100).startswith(b"HTTP/")


def greets_broker(broker, context):
    """In TLS 1.2 a handshake ends only after the verdict."""
    with Client(broker.peer_port, context):
        return True


def is_served(ask, broker, issued, version=ssl.TLSVersion.TLSv1_3):
    context = context_of(issued, ssl.PROTOCOL_TLS_CLIENT)
    context.maximum_version = version
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        return ask(broker, context)
    return False


def start_judging(cluster, authorities, own, good):
    keys = {"tls_certificate": own.certificate, "tls_key": own.key, "tls_ca": authorities}
    cluster.extra.update({f"peer_{key}": path for key, path in keys.items()})
    keys["client_certificates"] = "required"
    broker = secure(cluster, clients=keys, admin=keys | {"for": "admin"}).brokers[1]
    broker.start()
    wait_for(lambda: is_served(serves_admin, broker, good), "the admin port")
    return broker


@pytest.fixture(scope="module")
def broker(kinds, tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("judge"), size=1, tls=False)
    try:
        yield start_judging(cluster, kinds.file, kinds.root.issue("own"), kinds.all["good"][0])
    finally:
        cluster.end()


@pytest.mark.parametrize(("ask", "version"), [
    (serves_client, "TLSv1_2"), (serves_client, "TLSv1_3"), (serves_admin, "TLSv1_2"), (serves_admin, "TLSv1_3"),
    (greets_broker, "TLSv1_2")])
def test_every_listener_judges_alike(kinds, broker, ask, version):
    assert kinds.wrong_verdicts("client", lambda issued: is_served(ask, broker, issued, ssl.TLSVersion[version])) == []


def test_the_admin_port_completes_its_chain_and_ends_a_connection_whose_certificate_is_revoked(make_cluster, tmp_path):
    root = CertificateAuthority(tmp_path)
    branch, ann = CertificateAuthority(tmp_path, "branch", root), root.issue("ann")
    trusted = replace_file(tmp_path / "trusted.pem", root.pem + branch.pem)
    broker = start_judging(make_cluster(size=1, tls=False), trusted, branch.issue("own"), ann)
    wait_for(lambda: broker.log_has("listens"), "the start")
    with Client(broker.listener_ports["admin"], root.context(ann)) as kept:
        assert [gets_page(kept), gets_page(kept)] == [True, True]
        replace_file(trusted, root.pem + branch.pem + root.revocation_list(ann))
        broker.process.send_signal(signal.SIGHUP)
        broker.wait_for_log("listener admin use the changed certificate files")
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            assert not gets_page(kept)


# ---- Places that judge servers ----

@contextlib.contextmanager
def listening():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(PATIENCE_SECONDS)
        yield listener, f"127.0.0.1:{listener.getsockname()[1]}"


def first_request(listener, issued):
    """Shows the certificate to the first caller.  Returns what the caller then sends; a refusal sends nothing."""
    with listener.accept()[0] as plain, contextlib.suppress(ssl.SSLError, ConnectionError):
        plain.settimeout(PATIENCE_SECONDS)
        with context_of(issued, ssl.PROTOCOL_TLS_SERVER).wrap_socket(plain, server_side=True) as connection:
            return connection.recv(1000)
    return b""


def tool_words(way, address, *options):
    return [BUILD / "flotilla", "--brokers", address, "--admin", address, *options, *TOOL_COMMANDS[way].split()]


@pytest.mark.parametrize("way", TOOL_COMMANDS)
def test_every_way_of_the_tool_judges_alike(kinds, way):
    def trusts(issued):
        with listening() as (listener, address), subprocess.Popen(tool_words(way, address, "--tls-ca", kinds.file),
                                                                  stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as tool:
            try:
                request = first_request(listener, issued)
            finally:
                tool.kill()
        assert not request or (b"rdkafka" in request, b"GET /" in request) == (way == "librdkafka", way == "libcurl")
        return request != b""

    assert kinds.wrong_verdicts("server", trusts) == []


def test_the_download_of_keys_judges_alike(kinds, make_cluster):
    broker = make_cluster(size=1, tls=False, shards=1, oauth_jwks_ca=kinds.file).brokers[1]

    def trusts(issued):
        with listening() as (listener, address):
            broker.extra["oauth_jwks"] = f"https://{address}/keys"
            broker.start()
            try:
                return first_request(listener, issued) != b""
            finally:
                broker.kill()

    assert kinds.wrong_verdicts("server", trusts) == []


# ---- The end of a chain ----

def test_only_certificates_that_clients_need_count_for_the_days_left(make_cluster, tmp_path):
    root, former, public = (CertificateAuthority(tmp_path, name) for name in ("root", "former", "public"))
    branch, namesake = CertificateAuthority(tmp_path, "branch", root), CertificateAuthority(tmp_path / "namesake", "root")
    (tmp_path / "system").mkdir()
    (tmp_path / "system" / "public.pem").write_bytes(public.pem)
    subprocess.run(["openssl", "rehash", tmp_path / "system"], check=True)
    cases = {  # the signer, the rest of the chain file, tls_ca, and the days
        "ended-before-signing": (root, signed_copy(root, former, -20), None, 90),
        "root-in-tls-ca": (root, signed_copy(root, former, 5.5), root.pem, 90),
        "root-of-the-system": (public, signed_copy(public, former, 5.5), None, 90),
        "among-leftovers": (branch, signed_copy(branch, root, -1) + branch.pem + signed_copy(former, former, -1), None, 90),
        "ending-intermediate": (branch, signed_copy(branch, root, 40.5), None, 40),
        "intermediate-below-tls-ca": (branch, signed_copy(branch, root, -19.5), root.pem, -20),
        "root-above-intermediate": (branch, branch.pem, signed_copy(root, root, 50.5), 50),
        "beside-a-namesake": (root, b"", namesake.pem + signed_copy(root, root, 60.5), 60),
    }
    listeners = {}
    for name, (signer, chain, authorities, _) in cases.items():
        own = with_chain(signer.issue(name, days=90.5), chain)
        listeners[name] = {"tls_certificate": own.certificate, "tls_key": own.key}
        if authorities:
            listeners[name] |= {"tls_ca": replace_file(tmp_path / f"{name}.ca", authorities), "client_certificates": "wanted"}
    broker = secure(make_cluster(size=1, tls=False), **listeners).brokers[1]
    broker.environment["SSL_CERT_DIR"] = tmp_path / "system"
    broker.cluster.start()
    days = {name: broker.metric("flotilla_listener_certificate_days_left", f'listener="{name}"') for name in cases}
    assert days == {name: case[-1] for name, case in cases.items()}
    broker.wait_for_log("ended-before-signing.pem holds an expired certificate of an authority")
    broker.wait_for_log("intermediate-below-tls-ca.pem has expired")
    assert broker.log().count("can no longer connect") == broker.log().count("holds an expired") == 1


# ---- Files that cannot be used ----

def check(make_cluster, **listeners):
    """Returns what flotillad --check says."""
    broker = secure(make_cluster(size=1, tls=False), **listeners).brokers[1]
    broker.write_config()
    return subprocess.run([broker.program, "--check", broker.config_path], capture_output=True, text=True, check=False).stderr


def as_der(text):
    return ssl.PEM_cert_to_DER_cert(text.decode().replace("PRIVATE KEY", "CERTIFICATE"))


def as_pkcs12(_):
    key = ec.generate_private_key(ec.SECP256R1())
    return pkcs12.serialize_key_and_certificates(b"ann", key, None, None, NoEncryption())


FORMS = {
    "is DER": as_der,
    "is PKCS#12": as_pkcs12,
    "is a Java key store": lambda _: b"\xfe\xed\xfe\xed\0\0\0\2",
    "is UTF-16": lambda text: text.decode().encode("utf-16"),
    "is empty": lambda _: b"",
    "has no line with -----BEGIN": lambda text: b"text\n" + text.split(b"\n", 1)[1],
    "must not be indented": lambda text: b"".join(b"  " + line for line in text.splitlines(True)),
    "has lost its line breaks": lambda text: text.replace(b"\n", b"\\n"),
    "is cut off": lambda text: text[:100],
    "is damaged": lambda text: text.replace(b"-\nM", b"-\n*", 1),
}


@pytest.mark.parametrize("cause", FORMS)
def test_the_form_of_an_unfit_file_is_named(make_cluster, tmp_path, cause):
    good = CertificateAuthority(tmp_path).listener_keys()
    bad = {key: replace_file(tmp_path / key, FORMS[cause](path.read_bytes())) for key, path in good.items()}
    said = check(make_cluster, **{key.replace("_", "-"): good | {key: path} for key, path in bad.items()})
    for path in bad.values():
        assert any(f"{path}: " in line and cause in line for line in said.splitlines()), said


def test_a_file_with_the_wrong_content_is_explained(make_cluster, tmp_path):
    authority = CertificateAuthority(tmp_path)
    good = authority.listener_keys()
    locked = key_text(authority.key, encryption=serialization.BestAvailableEncryption(b"secret"))
    upside_down = authority.pem + good["tls_certificate"].read_bytes()
    cases = {"holds no certificate": {"tls_certificate": good["tls_key"]},
             "holds no private key": {"tls_key": good["tls_certificate"]},
             "has a passphrase": {"tls_key": replace_file(tmp_path / "locked", locked)},
             "belongs to another certificate": {"tls_key": authority.issue("other").key},
             "must come first": {"tls_certificate": replace_file(tmp_path / "upside-down", upside_down)}}
    said = check(make_cluster, **{f"case{number}": good | keys for number, keys in enumerate(cases.values())})
    for number, cause in enumerate(cases):
        assert any(f"case{number}: " in line and cause in line for line in said.splitlines()), said


@pytest.mark.parametrize("way", TOOL_COMMANDS)
def test_the_tool_names_the_form_of_an_unfit_file_too(tmp_path, way):
    good = CertificateAuthority(tmp_path).listener_keys()
    for key, path in good.items():
        files = good | {key: replace_file(tmp_path / key, as_der(path.read_bytes()))}
        options = [word for name, file in files.items() for word in ("--" + name.replace("_", "-"), file)]
        with listening() as (_, address):
            result = subprocess.run(tool_words(way, address, *options), capture_output=True, text=True, check=False,
                                    timeout=PATIENCE_SECONDS)
        assert (result.returncode, f"{key}: the file is DER" in result.stderr) == (1, True), result.stderr


def test_skipped_blocks_of_the_authorities_are_warned_of(make_cluster, tmp_path):
    authority = CertificateAuthority(tmp_path)
    good, revoked = authority.listener_keys(), authority.revocation_list(authority.issue("gone"))
    tails = {"whole": b"# -----BEGIN a remark\n" + revoked + key_text(authority.key) + authority.pem,
             "cut": revoked[:15], "headless": revoked[30:], "indented": b" " + revoked.replace(b"\n", b"\n "),
             "unknown": revoked.replace(b"X509 CRL", b"CRL")}
    files = {name: replace_file(tmp_path / name, authority.pem + tail) for name, tail in tails.items()}
    said = check(make_cluster, **{name: good | {"tls_ca": path} for name, path in files.items()})
    assert [name for name, path in files.items() if f"A block of {path} cannot be read" not in said] == ["whole"], said


def test_a_running_broker_warns_of_a_skipped_block_and_takes_the_rest(make_cluster):
    broker = make_cluster(size=1).start().brokers[1]
    path = broker.cluster.tls_keys(1)["peer_tls_ca"]
    replace_file(path, path.read_bytes() + b"-----BEGIN X5")
    broker.wait_for_log(f"A block of {path} cannot be read")
    broker.wait_for_log("use the changed certificate files")
