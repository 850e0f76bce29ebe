"""The schema registry's listener with TLS and logins, and the right that each route needs."""
import json
import pathlib
import re
import socket
import ssl
import subprocess
import urllib.error

import pytest
from certificate_authority import CertificateAuthority
from cluster import BUILD, PATIENCE_SECONDS, Cluster, wait_for
from registry_api import Registry, record
from rights import ALTER, ALTER_CONFIGS, CLUSTER, DELETE, DENY, DESCRIBE, EVERY_ACL, PREFIXED, READ, TOPIC, WRITE, acl
from secured import ADMIN, ADMIN_PASSWORD, SaslClient, secure

ROOT = pathlib.Path(__file__).resolve().parents[3]
NUMBER = {"schema": record(n="int")}
TOKEN = "listed-token-0123456789abcdef"
USERS = {"stranger": None, "consumer": (TOPIC, READ), "producer": (TOPIC, WRITE), "cleaner": (TOPIC, DELETE),
         "tuner": (TOPIC, ALTER_CONFIGS), "owner": (TOPIC, ALTER), "operator": (CLUSTER, ALTER)}
EVERYBODY = set(USERS)
READERS = EVERYBODY - {"stranger", "tuner"}
OPERATOR = {"operator"}


def add_listener(broker, **keys):
    """Replaces registry_listener with a named listener."""
    own = {"name": "schemas", "for": "registry", "address": broker.registry, **keys}
    broker.extra["listeners"] = json.dumps([*json.loads(broker.extra.get("listeners", "[]")), own], default=str)


def grant(client, *acls):
    assert {result["error_code"] for result in client.ask("create_acls", 3, creations=list(acls))["results"]} == {0}


@pytest.fixture(scope="module")
def as_user(tmp_path_factory):
    """Returns a function from the name of a user to the user's client."""
    directory = tmp_path_factory.mktemp("rights")
    (directory / "tokens").touch(mode=0o600)
    (directory / "tokens").write_text(TOKEN)
    cluster = secure(Cluster(directory, size=1, tls=False, registry=True, authorization="true"))
    authority = CertificateAuthority(directory / "authority")
    broker = cluster.brokers[1]
    keys = authority.listener_keys()
    add_listener(broker, sasl=["SCRAM-SHA-256"], tls_certificate=keys["tls_certificate"], tls_key=keys["tls_key"])
    broker.extra["admin_tokens_file"] = directory / "tokens"

    def client_of(user, password=None):
        login = user and (user, password or (ADMIN_PASSWORD if user == ADMIN else "secret"))
        return Registry(broker, login, authority.context())

    try:
        broker.start()
        wait_for(broker.is_ready, "the broker")
        wait_for(lambda: client_of(ADMIN).send("GET", "/")[0] == 200, "the first administrator")
        with SaslClient(broker.kafka_port).log_in() as client:
            for user in USERS:
                client.set_password(user, "secret", ["SCRAM-SHA-256"])
            grant(client, *(acl(user, *right, "orders") for user, right in USERS.items() if right))
        for subject in ("orders-value", "orders-key", "hidden-value", "shared"):
            client_of(ADMIN).register(subject, NUMBER["schema"])
        yield client_of
    finally:
        cluster.end()


# A path is a pattern of src/admin/registry/rest_api.c.  The users: for the subject of a topic, and for any other.
# The changes are invalid, or of something that does not exist, so all users find the same registry.
ROUTES = [
    *(("GET", path, None, EVERYBODY, EVERYBODY) for path in (
        "", "/contexts", "/v1/metadata/id", "/config", "/mode", "/subjects", "/schemas", "/schemas/types", "/schemas/guids/G",
        "/schemas/guids/G/ids", *(f"/schemas/ids/N{more}" for more in ("", "/schema", "/subjects", "/versions")))),
    *(("GET", path, None, READERS, EVERYBODY) for path in (
        "/config/S", "/mode/S", *(f"/subjects/S/versions{more}" for more in ("", "/V", "/V/schema", "/V/referencedby")))),
    *(("POST", path, NUMBER, READERS, EVERYBODY) for path in (
        "/subjects/S", "/subjects/S/versions", "/compatibility/subjects/S/versions", "/compatibility/subjects/S/versions/V")),
    ("POST", "/subjects/S/versions", {"schema": '"string"'}, {"producer", "operator"}, OPERATOR),
    *(("DELETE", path + "?permanent=true", None, {"cleaner", "operator"}, OPERATOR) for path in ("/subjects/S", "/subjects/S/versions/V")),
    *((method, "/config/S", None, {"tuner", "operator"}, OPERATOR) for method in ("PUT", "DELETE")),
    *((method, path, None, OPERATOR, OPERATOR) for method in ("PUT", "DELETE") for path in ("/config", "/mode", "/mode/S")),
    *((method, path, None, OPERATOR, OPERATOR) for method, path in (("GET", "/import"), ("PUT", "/import"), ("POST", "/import/check/S"))),
]


def test_the_table_has_every_route():
    served = re.findall(r'\{PAGE_(\w+), ACL_OPERATION_\w+,\s+"(.*?)"', (ROOT / "src/admin/registry/rest_api.c").read_text())
    assert set(served) == {(method, path.split("?")[0]) for method, path, *_ in ROUTES}


@pytest.mark.parametrize("user", USERS)
def test_each_route_needs_its_right(as_user, user):
    api = as_user(user)
    schema = api.get("/schemas/ids/1")
    connection = api.connect()  # one handshake and one check of the password
    for method, pattern, body, *allowed in ROUTES:
        for subject, users in (("orders-value", allowed[0]), ("orders-key", allowed[0]), ("shared", allowed[1]),
                               ("hidden-value", OPERATOR if "/S" in pattern else allowed[1])):
            values = {"S": subject, "V": "1", "N": "1", "G": schema["guid"]}
            path = re.sub(r"[SVNG]", lambda letter, values=values: values[letter[0]], pattern) or "/"
            connection.request(method, path, body and json.dumps(body), api.headers)
            response = connection.getresponse()
            text = response.read()
            assert (response.status != 403) == (user in users), (method, path, text)
            assert response.status not in {401, 429}
    connection.close()


def test_listings_omit_hidden_subjects(as_user):
    for user, seen in (("stranger", ["shared"]), ("consumer", ["orders-key", "orders-value", "shared"])):
        api = as_user(user)
        assert api.get("/subjects") == api.get("/schemas/ids/1/subjects") == seen
        assert api.get("/subjects?limit=1") == seen[:1]
        for path in ("/schemas", "/schemas/ids/1/versions"):
            assert [each["subject"] for each in api.get(path)] == seen
    assert "hidden-value" in as_user("operator").get("/subjects")


def test_a_denial_is_logged_and_tells_nothing_of_the_subject(as_user):
    api = as_user("producer")
    assert api.ask("GET", "/subjects/hidden-value/versions") == api.ask("GET", "/subjects/missing-value/versions")
    assert api.code("GET", "/subjects/:.:hidden-value/versions") == api.code("GET", "/subjects/hidden%2Dvalue/versions") == 40301
    wait_for(lambda: re.search(r"Access denied.*request=SchemaRegistry .*listener=schemas", api.broker.log()), "the line")


def test_a_reference_needs_the_right_to_read_and_an_import_needs_the_cluster(as_user):
    api, operator = as_user("producer"), as_user("operator")
    check = "/compatibility/subjects/orders-value/versions"
    for subject, code in (("shared", 200), ("hidden-value", 40301)):
        assert api.code("POST", check, {"schema": '"R"', "references": [{"name": "R", "subject": subject, "version": 1}]}) == code
    operator.ok("PUT", "/mode/orders-key?force=true", {"mode": "IMPORT"})
    assert api.code("POST", "/subjects/orders-key/versions", {"schema": '"int"', "id": 2**31 - 1, "version": 2}) == 40301
    operator.ok("DELETE", "/mode/orders-key")


def test_without_a_login_even_a_cached_schema_is_refused(as_user):
    as_user(ADMIN).get("/schemas/ids/1")
    for api in (as_user(None), as_user("consumer", "wrong-secret")):
        assert api.code("GET", "/schemas/ids/1") == api.code("GET", "/nowhere") == 40101
    assert as_user(None).code("GET", "/schemas/ids/1", headers={"Authorization": f"Bearer {TOKEN}"}) == 40101
    api.broker.wait_for_log("The schema registry has refused a login")
    assert "wrong-secret" not in api.broker.log()


def test_a_certificate_names_the_user(make_cluster):
    cluster = make_cluster(size=1, tls=False, registry=True, authorization="true", super_users="User:CN=ann")
    authority = CertificateAuthority(cluster.directory / "authority")
    broker = cluster.brokers[1]
    add_listener(broker, client_certificates="required", **authority.listener_keys())
    cluster.start()
    ann, bob = (Registry(broker, tls=authority.context(authority.issue(name))) for name in ("ann", "bob"))
    assert [api.code("POST", "/subjects/a-value/versions", NUMBER) for api in (ann, bob)] == [200, 40301]
    with pytest.raises((ssl.SSLError, ConnectionError)):
        Registry(broker, tls=authority.context()).send("GET", "/")
    assert broker.metric("flotilla_listener_certificate_days_left", 'listener="schemas"') > 300


def test_an_anonymous_client_follows_the_acls_of_its_name(make_cluster):
    cluster = secure(make_cluster(size=1, tls=False, registry=True, authorization="true")).start()
    api = Registry(cluster.brokers[1])
    assert api.code("POST", "/subjects/a-value/versions", NUMBER) == 40301
    with pytest.raises(urllib.error.HTTPError, match="403"):
        api.broker.get("/v1/registry/subjects")
    with SaslClient(api.broker.kafka_port).log_in() as client:
        grant(client, acl("ANONYMOUS", TOPIC, WRITE, "a"))
        path = f"/schemas/ids/{api.register('a-value', NUMBER['schema'])}"
        assert api.code("GET", path) == 40301
        grant(client, acl("ANONYMOUS", CLUSTER, DESCRIBE))
        assert api.code("GET", path) == 200
        client.ask("delete_acls", 3, filters=[{**EVERY_ACL, "resource_type_filter": CLUSTER}])
        assert api.code("GET", path) == 40301  # though the cache has it


def test_shared_subjects_need_no_right_on_the_cluster(make_cluster):
    cluster = secure(make_cluster(size=1, tls=False, registry=True, authorization="true")).start()
    api = Registry(cluster.brokers[1])

    def codes(subject, name="shop.Order", form="AVRO"):
        """Returns the answers to a first and a second version."""
        texts = {"AVRO": [record(name, n=kind) for kind in ("int", "long")],
                 "JSON": [json.dumps({"title": name, "type": kind}) for kind in ("integer", "number")],
                 "PROTOBUF": [f'syntax = "proto3"; package shop; message Order {{ int{bits} n = 1; }}' for bits in (32, 64)]}
        return [api.code("POST", f"/subjects/{subject}/versions", {"schema": text, "schemaType": form}) for text in texts[form]]

    denied = [40301, 40301]
    with SaslClient(api.broker.kafka_port).log_in() as client:
        grant(client, acl("ANONYMOUS", CLUSTER, DESCRIBE), acl("ANONYMOUS", TOPIC, READ))
        assert codes("shop.proto", form="PROTOBUF") == denied
        grant(client, *(acl("ANONYMOUS", TOPIC, right, "my-orders") for right in (WRITE, DELETE, ALTER_CONFIGS)),
              acl("ANONYMOUS", TOPIC, WRITE, "bank.", PREFIXED, DENY), acl("ann", TOPIC, READ), acl("ann", TOPIC, READ, "my-orders"),
              acl("ann", TOPIC, WRITE, "ann.", PREFIXED), acl("ann", TOPIC, WRITE, "hers.proto"), acl("ann", TOPIC, WRITE, "my-orders-", PREFIXED),
              acl("ann", TOPIC, READ, "shop", PREFIXED), acl("ann", TOPIC, READ, "my-orders-Hers"))
        for subject in ("shop.proto", "shop.Order", "other-shop.Order", "other-value", "my-orders-eu"):
            assert codes(subject) == denied, subject
        for subject in ("bank.proto", "ann.proto", "hers.proto", "shop.Order", "my-orders-shop.Other"):
            assert codes(subject, form="PROTOBUF") == denied, subject
        assert codes("my-orders-us-shop.Order", "us-shop.Order") == codes("my-orders-us-Sale", "us-Sale", "JSON") == denied
        assert codes("my-orders-Hers", "Hers") == denied
        assert codes("shop.proto", form="PROTOBUF") == codes("dir%2Fmy-money.proto", form="PROTOBUF") == [200, 40301]
        for name, form in (("shop.Order", "PROTOBUF"), ("shop.db.Order", "AVRO"), ("Sale", "JSON")):
            assert codes(f"my-orders-{name}", name, form) == [200, 200]
        for path in ("/subjects/shop.proto", "/subjects/my-orders-Sale", "/config/my-orders-Sale"):
            assert api.code("DELETE", path) == 40301
        grant(client, acl("ANONYMOUS", TOPIC, DELETE, "shop.", PREFIXED))
        api.ok("DELETE", "/subjects/shop.proto")
        assert codes("shop.proto", form="PROTOBUF") == denied
        grant(client, acl("ANONYMOUS", TOPIC, WRITE, "shop.", PREFIXED))
        assert codes("shop.proto", form="PROTOBUF") == [200, 200]
    assert not cluster.stop_all()
    assert any(b'"owner":"ANONYMOUS"' in path.read_bytes() for path in api.broker.directory.glob("groups/*/*.log"))


NAMED = "listeners: [{name: r, for: registry, address: '127.0.0.1:8081', %s}]"


@pytest.mark.parametrize(("text", "message"), [
    ("registry_listener: 0.0.0.0:8081", "the schema registry has no login"),
    ("registry_listener: 127.0.0.1:9644", "both have port 9644"),
    (NAMED % "sasl: [SCRAM-SHA-256]", "HTTP sends the password itself"),
    (NAMED % "advertised: 'a:1'", "the schema registry is not advertised")])
def test_the_check_of_a_config_finds_a_wrong_listener(tmp_path, text, message):
    (tmp_path / "c.yaml").write_text(text)
    done = subprocess.run([BUILD / "flotillad", "--check", "c.yaml"], cwd=tmp_path, text=True, capture_output=True,
                          timeout=PATIENCE_SECONDS, check=False)
    assert done.returncode != 0
    assert message in done.stderr + done.stdout


def test_a_companion_has_the_rights_of_its_subject_and_a_reader_adds_nothing(as_user):
    parts = ["map<bool, bool> x = 1;", "message A {}", "message B {}"]
    first, moved = ({"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; message M {' + "".join(parts[i] for i in order) + "}"}
                    for order in ((0, 1, 2), (1, 0, 2)))
    go = {"User-Agent": "Go-http-client/1.1"}
    with SaslClient(as_user(ADMIN).broker.kafka_port).log_in() as client:
        grant(client, acl("producer", TOPIC, WRITE, "ledger"), acl("consumer", TOPIC, READ, "ledger"))
    own = as_user("producer").register("ledger-value", **first)
    companion = f"ledger-value~indexes~{own}"
    for route in ("", "/versions"):
        assert as_user("consumer").ask("POST", f"/subjects/ledger-value{route}", first, go)[1]["id"] != own
    assert as_user("consumer").code("POST", "/subjects/ledger-value/versions", moved, go) == 40301
    assert as_user("consumer").get(f"/subjects/{companion}/versions") == [1]
    assert as_user("stranger").code("GET", f"/subjects/{companion}/versions") == 40301
    assert companion not in as_user("stranger").get("/subjects")
    for query in ("", "?permanent=true"):
        as_user(ADMIN).ok("DELETE", f"/subjects/ledger-value{query}")


def test_a_taken_port_refuses_the_start_and_no_admin_port_is_needed(make_cluster):
    broker = make_cluster(size=1, tls=False, registry=True, admin_listener="127.0.0.1:0").brokers[1]
    with socket.create_server((broker.host, broker.registry_port)):
        broker.start()
        assert broker.ended() == 2
    assert f"registry_listener {broker.registry}: Address already in use" in broker.log()
    broker.start()
    broker.wait_for_log(" listens")
    assert Registry(broker).register("a", NUMBER["schema"]) == 1
    assert broker.stop() == 0
