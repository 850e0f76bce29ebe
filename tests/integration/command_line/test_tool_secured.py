"""The tool against a secured broker: each identity on each of its three ways, refusals, and the commands for users,
ACLs and quotas."""
import json
import os
import pty
import select
import subprocess
import termios

import pytest

from cluster import BUILD, PATIENCE_SECONDS, Cluster, wait_for
from secured import ADMIN, ADMIN_PASSWORD, PASSWORD_MECHANISMS, secure
from tokens import SigningKey, oauth_config, write_jwks

BY_LIBRDKAFKA, BY_ADMIN_PORT = "produce tried", "cluster status"
# The admin client sends a request to any bootstrap broker, after Metadata, or to the controller.
BY_ANY_BROKER, BY_METADATA, BY_CONTROLLER = "topic reassign --list", "topic list", "topic create never --dry-run"
TRUST = "--tls-ca certs/ca.pem"
PASSWORD = f"--user {ADMIN} --password-file admin.password"
AS_ADMIN = f"{TRUST} {PASSWORD}"
CERTIFICATE = "--tls-certificate certs/client-robot.pem --tls-key certs/client-robot.key"
ADMIN_TOKEN = "0123456789abcdef" * 3


class Site:
    """A broker with a listener of each kind, and the tool in the directory of its files."""

    def __init__(self, directory):
        self.directory = directory
        self.key = SigningKey(algorithm="ES256")
        self.cluster = Cluster(directory, size=1, authorization="true", super_users='["User:CN=robot"]',
                               admin_tokens_file=self.write("admin.token", ADMIN_TOKEN),
                               **oauth_config(write_jwks(directory / "jwks", self.key)))
        self.broker = self.cluster.brokers[1]
        certs = directory / "certs"
        tls = {"tls_certificate": certs / "listener-a.pem", "tls_key": certs / "listener-a.key"}
        self.mutual = tls | {"tls_ca": certs / "clients-ca.pem", "client_certificates": "required"}
        sasl = {"sasl": [*PASSWORD_MECHANISMS, "OAUTHBEARER"]}
        secure(self.cluster, sasl=tls | sasl, mutual=self.mutual, bare={"sasl": ["SCRAM-SHA-512"]},
               misnamed=tls | sasl, admin=tls | sasl | {"for": "admin"})
        listeners = json.loads(self.broker.extra["listeners"])
        listeners[3]["advertised"] = f"localhost:{self.broker.listener_ports['misnamed']}"
        self.broker.extra["listeners"] = json.dumps(listeners)

    def make_files(self):
        for command in ("listener a --hosts 127.0.0.1 --directory certs", "client robot --directory certs",
                        "--for 1 --directory foreign", "client robot --directory foreign"):
            self.run(f"cert {command}")
        self.write("good.token", self.key.token(ADMIN))
        self.write("expired.token", self.key.token(ADMIN, lifetime_s=-3600))
        self.write("wrong", "not-the-secret")

    def start(self):
        self.broker.start()
        wait_for(lambda: not self.broker.is_running() or self.run("user list", status=None).returncode == 0, "a login")
        assert self.broker.is_running(), self.broker.log()

    def write(self, name, line):
        (self.directory / name).touch(mode=0o600)
        (self.directory / name).write_text(line + "\n")
        return self.directory / name

    def words(self, command, identity, listener="sasl", host="127.0.0.1"):
        ports = self.broker.listener_ports
        return [BUILD / "flotilla", "--brokers", f"{host}:{ports[listener]}", "--admin", f"{host}:{ports['admin']}",
                *command.split(), *identity.split()]

    def run(self, command, identity=AS_ADMIN, status=0, environment=None, **where):
        result = subprocess.run(self.words(command, identity, **where), cwd=self.directory, input="a line\n", text=True,
                                capture_output=True, timeout=PATIENCE_SECONDS, start_new_session=True, check=False,
                                env=os.environ | (environment or {}))
        assert status in (None, result.returncode), f"{command}: {result.stdout}{result.stderr}"
        for secret in (ADMIN_PASSWORD, ADMIN_TOKEN, "not-the-secret"):
            assert secret not in result.stdout + result.stderr
        return result

    def json(self, command, **keywords):
        return json.loads(self.run(f"{command} -o json", **keywords).stdout)

    def refusal(self, command, identity=AS_ADMIN, **where):
        """Returns the message. A tool that waited for its timeout would outlast the test's patience."""
        return self.run(f"{command} --timeout-ms 3600000", identity, status=1, **where).stderr

    def new_user(self, name):
        self.write(f"{name}.password", f"the pässword of {name}")
        self.run(f"user create {name} --new-password-file {name}.password")
        return f"{TRUST} --user {name} --password-file {name}.password"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    made = Site(tmp_path_factory.mktemp("site"))
    try:
        made.make_files()
        made.start()
        yield made
    finally:
        made.cluster.end()


# ---- Connecting ----

@pytest.mark.parametrize(("listener", "identity"), [
    *(("sasl", f"{AS_ADMIN} --mechanism {mechanism}") for mechanism in PASSWORD_MECHANISMS),
    ("sasl", f"{TRUST} --token-file good.token"),
    ("mutual", f"{TRUST} {CERTIFICATE} --admin-token-file admin.token")])
def test_the_commands_work_with_every_identity(site, listener, identity, topic_name):
    def run(command):
        return site.run(command.replace("NAME", topic_name), identity, listener=listener).stdout

    for command in ("topic create NAME", "topic configure NAME retention.ms=7200000", "topic elect NAME",
                    "topic reassign NAME --replicas 1", "produce NAME", "group list", "raft status", "cluster add 1"):
        run(command)
    assert run("consume NAME --count 1") == "a line\n"
    assert "retention.ms=7200000" in run("topic describe NAME")
    run("topic delete NAME")


@pytest.mark.parametrize("command", [BY_LIBRDKAFKA, BY_ANY_BROKER, BY_METADATA, BY_CONTROLLER])
@pytest.mark.parametrize(("where", "identity", "message"), [
    ({}, f"{AS_ADMIN} --password-file wrong", "check name and password"),
    ({}, f"{AS_ADMIN} --password-file wrong --mechanism PLAIN", "check name and password"),
    ({}, f"{TRUST} --token-file expired.token", "refused the token"),
    ({}, f"--tls-ca foreign/ca.pem {PASSWORD}", "unknown authority"),
    ({}, f"--tls {PASSWORD}", "unknown authority"),
    ({"host": "localhost"}, AS_ADMIN, "certificate is not for localhost"),
    ({}, "", "wants TLS"),
    ({}, PASSWORD, "wants TLS"),
    ({}, TRUST, "wants authentication"),
    ({"listener": "bare"}, AS_ADMIN, "has no TLS"),
    ({"listener": "bare"}, f"{PASSWORD} --mechanism SCRAM-SHA-256", "offers SCRAM-SHA-512, not SCRAM-SHA-256"),
    ({"listener": "mutual"}, TRUST, "wants a client certificate"),
    ({"listener": "mutual"}, f"{TRUST} {CERTIFICATE.replace('certs/', 'foreign/')}", "refused the client certificate"),
    ({"listener": "mutual"}, f"{AS_ADMIN} {CERTIFICATE}", "has no SASL")])
def test_a_refusal_is_told_at_once_with_its_reason(site, command, where, identity, message, monkeypatch):
    if command == BY_LIBRDKAFKA and "--token-file" in identity:
        # librdkafka rightly gives strndup() the refusal without a final zero, which the strict check takes for a fault.
        monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":strict_string_checks=0")
    assert message in site.refusal(command, identity, **where)


@pytest.mark.parametrize("command", [BY_ADMIN_PORT, "cluster add 1"])
def test_the_admin_port_tells_its_refusals_too(site, command):
    assert "wrong user, password or token" in site.refusal(command, f"{TRUST} --admin-token-file wrong")
    assert "wants authentication" in site.refusal(command, TRUST)
    assert "wants TLS" in site.refusal(command, "")
    assert "certificate" in site.refusal(command, f"--tls-ca foreign/ca.pem {PASSWORD}")
    assert "localhost" in site.refusal(command, host="localhost")
    site.run(BY_ADMIN_PORT, f"{TRUST} --admin-token-file admin.token")


@pytest.mark.parametrize(("start", "end"), [(b"\xef\xbb\xbf", b"\r\n"), (b"", b""), (b"", b"\r\n\r\n")])
def test_broker_and_tool_read_files_as_editors_save_them(tmp_path, start, end):
    def save_again(*patterns):
        for path in (path for pattern in patterns for path in tmp_path.glob(pattern)):
            path.write_bytes(start + path.read_bytes().rstrip().replace(b"\n", b"\r\n") + end)

    site = Site(tmp_path)
    site.make_files()
    save_again("admin.password", "*.token", "jwks", "certs/*")
    try:
        site.start()
        site.write("typed", ADMIN_PASSWORD)
        for identity in (PASSWORD, f"--user {ADMIN} --password-file typed", "--token-file good.token"):
            site.run(BY_LIBRDKAFKA, f"{TRUST} {identity}")
        site.run(BY_ADMIN_PORT, f"{TRUST} --admin-token-file admin.token")
        site.write("listed", "# for the tool\n\n " + (tmp_path / "admin.token").read_text("utf-8-sig"))
        site.run(BY_ADMIN_PORT, f"{TRUST} --admin-token-file listed")
        site.write("typed", ADMIN_PASSWORD + " ")
        assert "ends with a blank" in site.refusal(BY_METADATA, f"{TRUST} --user {ADMIN} --password-file typed")
    finally:
        site.cluster.end()


def test_the_admin_port_takes_a_client_certificate(site, make_cluster):
    other = secure(make_cluster(size=1), open={}, admin=site.mutual | {"for": "admin"}).brokers[1]
    other.start()
    stranger = f"{TRUST} --admin 127.0.0.1:{other.listener_ports['admin']}"
    wait_for(lambda: site.run(BY_ADMIN_PORT, f"{stranger} {CERTIFICATE}", status=None).returncode == 0, "an answer")
    assert "--tls-certificate" in site.refusal(BY_ADMIN_PORT, stranger)


def test_an_advertised_name_that_the_certificate_lacks_is_reported(site, topic_name):
    site.run(f"topic create {topic_name}")
    assert "certificate is not for localhost" in site.refusal(BY_CONTROLLER, listener="misnamed")
    with subprocess.Popen(site.words(f"consume {topic_name}", AS_ADMIN, "misnamed"), cwd=site.directory,
                          stderr=subprocess.PIPE, text=True) as reader:
        select.select([reader.stderr], [], [], PATIENCE_SECONDS)
        reader.kill()
        assert "certificate verify failed" in reader.stderr.read()


def test_no_secret_travels_without_tls_unless_allowed(site, make_cluster):
    site.run(BY_LIBRDKAFKA, PASSWORD, listener="bare")
    site.run(BY_ANY_BROKER, PASSWORD, listener="bare")
    site.run(BY_CONTROLLER, PASSWORD, listener="bare")
    for identity in (f"{PASSWORD} --mechanism PLAIN", "--token-file good.token"):
        assert "--allow-plain-without-tls" in site.run(BY_LIBRDKAFKA, identity, status=2, listener="bare").stderr
    other = make_cluster(size=1, admin_tokens_file=site.directory / "admin.token").brokers[1]
    other.start()
    wait_for(other.is_ready, "a broker whose admin port has no TLS")
    identity = f"{TRUST} --admin http://{other.admin} --admin-token-file admin.token"
    assert "has no TLS" in site.refusal(BY_ADMIN_PORT, identity)
    site.run(BY_ADMIN_PORT, f"{identity} --allow-plain-without-tls")


def test_an_identity_in_the_arguments_replaces_that_of_the_environment(site):
    usual = {"FLOTILLA_TLS_CA": "certs/ca.pem", "FLOTILLA_USER": ADMIN, "FLOTILLA_PASSWORD_FILE": "admin.password"}
    site.run(BY_ANY_BROKER, "", environment=usual)
    site.run(BY_ANY_BROKER, "--token-file good.token", environment=usual)
    assert "no terminal" in site.run("produce any", "--user other", status=2, environment=usual).stderr
    assert "true or false" in site.run(BY_ANY_BROKER, status=2, environment={"FLOTILLA_TLS": "yes"}).stderr


def type_passwords(site, command, *passwords):
    """Runs the tool on a terminal, answers its questions, and returns all that the terminal has shown."""
    keyboard, terminal = pty.openpty()
    tool = subprocess.Popen(["setsid", "--ctty", *site.words(command, f"{TRUST} --user {ADMIN}")], cwd=site.directory,
                            stdin=terminal, stdout=terminal, stderr=terminal)
    shown = bytearray()

    def screen():
        while select.select([keyboard], [], [], 0)[0]:
            shown.extend(os.read(keyboard, 4096))
        return shown.decode()

    try:
        for count, password in enumerate(passwords, 1):
            wait_for(lambda count=count: screen().count("assword of") == count and
                     not termios.tcgetattr(terminal)[3] & termios.ECHO, "a question without echo")
            os.write(keyboard, password.encode() + b"\n")
        tool.wait(PATIENCE_SECONDS)
        return screen()
    finally:
        tool.kill()
        os.close(keyboard)
        os.close(terminal)


def test_passwords_are_asked_for_without_echo(site):
    assert "differ" in type_passwords(site, "user create typist", ADMIN_PASSWORD, "typed secret", "typo")
    shown = type_passwords(site, "user create typist", ADMIN_PASSWORD, "typed secret", "typed secret")
    assert "created" in shown
    assert "secret" not in shown
    site.run(BY_METADATA, f"{TRUST} --user typist --password-file {site.write('typed', 'typed secret')}")


@pytest.mark.parametrize(("command", "message"), [
    ("topic list --password-file /dev/null", "empty"),
    ("topic list --password-file /dev/zero", "larger than"),
    ("topic list --password-file certs/ca.pem", "one line"),
    ("topic list --password-file not-the-secret", "No such file"),
    ("topic list --tls-key certs/ca.key", "go together"),
    ("topic list --mechanism GSSAPI", "--mechanism takes"),
    ("user create x --iterations 1", "4096"),
    ("acl add x --topic t", "--allow or --deny"),
    ("acl add x --allow read", "needs a resource"),
    ("acl add x --allow read,wirte --topic t", "'wirte' is no right"),
    ("acl add x --allow write --topic t --group g", "no right for --group"),
    ("acl add x --allow consumer --topic t", "--group"),
    ("acl add x --deny producer --topic t", "deny write"),
    ("acl add x --deny read --deny write --topic t", "twice"),
    ("acl add x --deny read --topic logs*", "--topic-prefix"),
    ("acl add x --deny read --topic t --host laptop", "an address or a block"),
    ("acl remove --all", "one user"),
    ("acl remove x --all --topic t", "nothing but the user"),
    ("quota set --produce 1MiB", "whose"),
    ("quota set --for-user x --produce 10Mbit", "10MiB"),
    ("quota set --for-user x --request-time nan", "above 0"),
    ("cert client ../x --directory certs", "needs a name"),
    ("cert listener x --directory certs", "needs --hosts")])
def test_a_wrong_command_line_is_explained(site, command, message):
    assert message in site.run(f"{AS_ADMIN} {command}", "", status=2).stderr


# ---- Users, ACLs and quotas ----

@pytest.mark.parametrize("mechanism", PASSWORD_MECHANISMS)
def test_users_change_their_own_password_for_all_mechanisms(site, mechanism):
    name = f"o=ships,{mechanism}"
    old = site.new_user(name)
    new = f"{old} --password-file {site.write('new.password', 'a new one')}"
    site.run(f"acl add {name} --allow alter --cluster")
    assert "exists already" in site.refusal(f"user create {name} --new-password-file wrong")
    site.run(f"user password {name} --new-password-file new.password --iterations 5000 --mechanism {mechanism}", old)
    for each in PASSWORD_MECHANISMS:
        site.run(f"user list --mechanism {each}", new)
        assert "refused user" in site.refusal(f"user list --mechanism {each}", old)
    both = {"SCRAM-SHA-256": {"iterations": 5000}, "SCRAM-SHA-512": {"iterations": 5000}}
    assert {"user": name, "mechanisms": both} in site.json("user list")
    assert site.json(f"user delete {name}") == {"user": name, "outcome": "deleted"}
    assert name not in site.run("user list").stdout
    assert "no such user" in site.refusal(f"user delete {name}")
    assert "no such user" in site.refusal(f"user password {name} --new-password-file wrong")


def test_every_command_tells_a_denial_at_once(site):
    nobody = site.new_user("nobody")
    site.run("topic create closed")
    for command in ("topic create other", "topic describe closed", "topic configure closed retention.ms=1",
                    "topic delete closed", "topic elect", "topic reassign --list", "produce closed", "consume closed",
                    "consume closed --group g", "group describe g", "group delete g",
                    "group reset-offsets g --topic closed --to end", "cluster status", "cluster decommission 1",
                    "user list", "user delete admin", "acl list", "acl add nobody --allow all --cluster",
                    "acl remove admin --all", "quota list", "quota set --for-user admin --fetch 1"):
        said = site.refusal(command, nobody).lower()
        assert "authoriz" in said or "no right" in said, command


def test_acl_check_agrees_with_the_broker_and_names_the_reason(site):
    carol = site.new_user("carol")
    site.run("topic create logs.web")

    def reason(status):
        site.run("produce logs.web", carol, status=status)
        return site.run("acl check carol write --topic logs.web --host 127.0.0.1", status=status).stdout

    assert "no ACL allows it" in reason(1)
    added = site.json("acl add carol --allow producer --topic-prefix logs.")
    assert {row["operation"] for row in added} == {"write", "describe", "create"}
    assert "allow User:carol to write every topic that begins with logs.\n" in reason(0)
    denial = "* --deny write --topic logs.web --host 127.0.0.0/8"
    (row,) = site.json(f"acl add {denial}")
    assert row == {"permission": "deny", "principal": "User:*", "operation": "write", "resource_type": "topic",
                   "pattern": "literal", "name": "logs.web", "host": "127.0.0.0/8"}
    assert "deny User:* to write topic logs.web from 127.0.0.0/8\n" in reason(1)
    assert "add --host" in site.run("acl check carol write --topic logs.web", status=2).stderr
    assert site.json("acl check carol write --topic logs.web --host 192.0.2.1")[0]["acl"] in added
    assert sorted(site.json("acl list --topic logs.web"), key=str) == sorted([row, *added], key=str)
    assert site.json(f"acl remove {denial}") == [row]
    assert "no such ACL" in site.refusal(f"acl remove {denial}")
    reason(0)
    assert "partition 0" in site.run("topic describe logs.web", carol).stdout
    assert site.json("acl remove User:carol --all") == added
    assert site.json("acl list carol") == []


def test_names_from_the_cluster_cannot_steer_the_terminal(site):
    site.run("acl add dave --allow read --group a\x1b[2J")
    site.run("quota set --for-client-id a\x1b[2J --fetch 1GB")
    for command in ("acl list", "quota list"):
        assert "a\\x1b[2J" in site.run(command).stdout


def test_quotas_are_set_listed_and_removed(site):
    site.run("quota set --for-user erin --produce 1.5MiB --fetch 2MB/s --request-time 12.5%")
    site.run("quota set --for-user erin --for-client-id * --fetch 3")
    pair = {"entity": {"user": "erin", "client-id": None}, "quotas": {"consumer_byte_rate": 3}}
    assert sorted(site.run("quota list --for-user erin").stdout.splitlines()) == [
        "user erin with every client id: fetch 3B/s",
        "user erin: produce 1536KiB/s, fetch 2MB/s, request-time 12.5%"]
    assert site.run("quota remove --for-user erin --fetch").stdout == "user erin: fetch removed\n"
    rest = {"entity": {"user": "erin"}, "quotas": {"producer_byte_rate": 1572864, "request_percentage": 12.5}}
    assert rest in site.json("quota list")
    site.run("quota remove --for-user erin")
    assert site.json("quota list --for-user erin") == [pair]
    assert "no such quota" in site.refusal("quota remove --for-user erin")
    site.refusal("quota set --for-address 192.0.2.1 --produce 1MB")
    site.run("quota set --for-user frank --mutations 0.5 --fetch 1kB")
    assert site.run("quota list --for-user frank").stdout == "user frank: fetch 1kB/s, mutations 0.5/s\n"
    assert site.run("quota remove --for-user frank --mutations").stdout == "user frank: mutations removed\n"


# ---- Certificates ----

def test_certificates_of_clients_and_listeners_serve_their_own_purpose_alone(site):
    def openssl(words):
        return subprocess.run(["openssl", *words.split()], cwd=site.directory / "certs", capture_output=True, text=True,
                              check=False)

    def uses(stem):
        return {(authority, side) for authority in ("ca", "clients-ca") for side in ("client", "server")
                if openssl(f"verify -CAfile {authority}.pem -purpose ssl{side} {stem}.pem").returncode == 0}

    site.run("cert client broker1 --directory certs")
    site.run("cert listener broker1 --directory certs --hosts a.example,URI:flotilla://test/broker/1", status=1)
    made = site.json("cert listener broker1 --directory certs --hosts a.example,::1 --days 1")
    key = (site.directory / made["key"]).read_bytes()
    assert "exists already" in site.refusal("cert listener broker1 --directory certs --hosts b.example")
    site.run("cert listener broker1 --directory certs --renew")
    assert (site.directory / made["key"]).read_bytes() == key
    assert openssl("x509 -in listener-broker1.pem -checkend 864000").returncode == 0
    assert " DNS:a.example, IP Address:0:0:0:0:0:0:0:1\n" in openssl("x509 -in listener-broker1.pem -text").stdout
    assert uses("broker1") == {("ca", "client"), ("ca", "server")}
    assert uses("listener-broker1") == {("ca", "server")}
    assert uses("client-broker1") == {("clients-ca", "client")}
    for stem in ("client-broker1", "listener-broker1"):
        assert "flotilla://" not in openssl(f"x509 -in {stem}.pem -text").stdout
        assert (site.directory / "certs" / f"{stem}.key").stat().st_mode & 0o077 == 0


# ---- One address ----

def with_one_address(site, address, words):
    return subprocess.run([BUILD / "flotilla", "-b", address, *words.split()], cwd=site.directory, text=True, check=False,
                          capture_output=True, timeout=PATIENCE_SECONDS, env=os.environ | {"FLOTILLA_ADMIN": ""})


def test_the_broker_tells_its_admin_address_and_the_bundle_holds_no_secret(site):
    address = f"127.0.0.1:{site.broker.listener_ports['sasl']}"
    text = with_one_address(site, address, f"cluster bundle - {AS_ADMIN}").stdout
    assert json.loads(text)["missing"] == []
    for secret in (ADMIN_PASSWORD, ADMIN_TOKEN, str(site.directory / "jwks"), "PRIVATE KEY"):
        assert secret not in text
    refused = with_one_address(site, address, f"cluster status {site.new_user('guest')}")
    assert (refused.returncode, refused.stdout) == (1, "")
    assert "describe-configs" in refused.stderr


def test_a_told_admin_address_without_tls_gets_no_secret(site, make_cluster):
    cluster = make_cluster(size=1, admin_tokens_file=site.directory / "admin.token")
    other = secure(cluster, mutual=site.mutual).brokers[1]
    other.start()
    wait_for(other.is_ready, "a broker whose admin port has no TLS")
    address = f"127.0.0.1:{other.listener_ports['mutual']}"
    words = f"cluster status {TRUST} {CERTIFICATE} --admin-token-file admin.token"
    assert "has no TLS" in with_one_address(site, address, words).stderr
    assert with_one_address(site, address, f"{words} --allow-plain-without-tls").returncode == 0


# ---- A Java client's properties ----

JAAS = ("sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n"
        f'  username="{ADMIN}" password="{ADMIN_PASSWORD}";')
SASL_SSL = f"security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=certs/ca.pem\n{JAAS}\n"
SSL = f"security.protocol=SSL\nssl.truststore.location=trust.p12\nssl.truststore.password={ADMIN_PASSWORD}\n"


@pytest.fixture(scope="module")
def stores(site):
    """Makes key stores, and returns their PEM texts as continued lines."""
    pair = "-in certs/client-robot.pem -inkey certs/client-robot.key"
    for command in (f"pkcs12 -export {pair} -out robot.p12", f"pkcs12 -export -legacy {pair} -out old.p12",
                    "pkcs12 -export -nokeys -in certs/ca.pem -out trust.p12", "pkcs8 -topk8 -in certs/client-robot.key -out locked"):
        subprocess.run(["openssl", *command.split(), "-passout", "file:admin.password"], cwd=site.directory, check=True)
    texts = {name: (site.directory / path).read_text().strip() for name, path in
             {"ca": "certs/ca.pem", "chain": "certs/client-robot.pem", "key": "locked"}.items()}
    site.write("robot.pem", texts["key"] + "\n" + texts["chain"])
    (site.directory / "robot.jks").write_bytes(bytes.fromhex("feedfeed00000002"))
    return {name: text.replace("\n", " \\\n  ") for name, text in texts.items()}


@pytest.mark.parametrize("text", [
    SASL_SSL + "acks=all\nssl.endpoint.identification.algorithm=https",
    *(SSL + f"ssl.keystore.location={name}.p12\nssl.keystore.password={ADMIN_PASSWORD}" for name in ("robot", "old")),
    SSL + f"ssl.keystore.location=robot.pem\nssl.key.password={ADMIN_PASSWORD}",
    "security.protocol=ssl\nssl.truststore.certificates={ca}\nssl.keystore.certificate.chain={chain}\nssl.keystore.key={key}\n"
    f"ssl.key.password={ADMIN_PASSWORD}"], ids=["sasl", "pkcs12", "rc2", "pem", "inline"])
def test_properties_serve_every_way_and_replace_the_environment(site, stores, text, topic_name):
    site.write("client.properties", text.format(**stores))
    for command in f"topic create {topic_name}", f"produce {topic_name}", "raft status":
        assert "ignoring" not in site.run(command, "--command-config client.properties --admin-token-file admin.token",
                                          listener="sasl" if JAAS in text else "mutual",
                                          environment={"FLOTILLA_USER": "other"}).stderr


@pytest.mark.parametrize(("text", "status", "message"), [
    (SSL + "ssl.keystore.location=robot.jks", 2, "keytool -importkeystore -srckeystore 'robot.jks' -destkeystore 'robot.jks.p12'"),
    (SSL + "ssl.truststore.password=not-the-secret", 2, "trust.p12: the store's password is wrong"),
    (SSL + "ssl.keystore.location=robot.pem", 2, "ssl.key.password is wrong or missing"),
    (SSL + "ssl.keystore.location=certs/ca.pem", 2, "no private key"),
    (SSL + "ssl.keystore.location=nowhere", 2, "No such file"),
    (SSL + "ssl.truststore.location=wrong", 2, "no certificate"),
    (SSL + "ssl.truststore.certificates={ca}", 2, "keep one of the two"),
    ("security.protocol=TLS", 2, "security.protocol must be"),
    (SASL_SSL + "sasl.mechanism=GSSAPI", 2, "sasl.mechanism must be"),
    (SASL_SSL + "sasl.mechanism=OAUTHBEARER", 2, "add --token-file"),
    (SASL_SSL.replace(";", " tokenauth=true;"), 2, "no other option"),
    (SASL_SSL + "config.providers=file", 2, "no config.providers"),
    (SASL_SSL + "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN", 2, "--allow-plain-without-tls"),
    (SASL_SSL + "ssl.truststore.location=foreign/ca.pem", 1, "unknown authority"),
    (SASL_SSL + "ssl.cipher.suites=TLS_AES_256_GCM_SHA384", 0, "ignoring ssl.cipher.suites"),
    (SASL_SSL + "ssl.endpoint.identification.algorithm=", 0, "always verifies host names")], ids=lambda value: str(value)[-20:])
def test_no_security_property_fails_or_is_ignored_in_silence(site, stores, text, status, message):
    site.write("client.properties", text.format(**stores))
    assert message in site.run(BY_METADATA, "--command-config client.properties", status=status).stderr


def test_a_mirror_takes_its_source_from_properties(site, make_cluster, topic_name, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    site.run(f"topic create {topic_name}")
    site.run(f"produce {topic_name}")
    target = make_cluster(size=1, tls=False).start()
    path = site.write("old.properties", SASL_SSL.replace("certs/", f"{site.directory}/certs/") +
                      f"bootstrap.servers=SASL_SSL://{site.broker.kafka} , {site.broker.kafka}")
    target.tool("profile", "set", "old", "--command-config", path)
    target.tool("mirror", "run", topic_name, "--from-profile", "old", "--exit")
    assert target.tool("consume", topic_name, "--count", 1).stdout == "a line\n"
