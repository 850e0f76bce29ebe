"""flotilla schema, consume --decode and produce --schema."""
import base64
import contextlib
import http.server
import json
import pathlib
import re
import signal
import threading
import urllib.parse
import uuid

import pytest

from certificate_authority import CertificateAuthority
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from registry_api import Registry, record
from secured import ADMIN, PASSWORD_MECHANISMS, secure
from shell import Shell

ROOT = pathlib.Path(__file__).parents[3]
SCHEMAS = ROOT / "tests" / "interop" / "schemas"
CASES = json.loads((SCHEMAS / "cases.json").read_text())
RED = ("string", "red")


def rest(sh, method, path, body=None):
    return Registry(sh.cluster.brokers[1]).ok(method, path, body)


def register(sh, subject, text, options=""):
    return json.loads(sh(f"flotilla schema register '{subject}' - --type avro {options} -o json", text))


def new_shell(cluster):
    shell = Shell(cluster.start())
    shell("flotilla schema list")  # waits until the registry serves
    return shell


@pytest.fixture(scope="module")
def sh(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("schemas"), size=1, registry=True, offsets_topic_partitions=1,
                      group_initial_rebalance_delay_ms=0)
    try:
        yield new_shell(cluster)
    finally:
        cluster.end()


@pytest.fixture
def target(make_cluster):
    return new_shell(make_cluster(size=1, registry=True))


@contextlib.contextmanager
def serving(respond):
    """Runs a foreign server. respond(method, path, query, body) gives a status and JSON. Gives URL and requests."""
    requests = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def handle_any(self):
            requests.append((self.command, self.path, self.headers.get("Authorization")))
            url = urllib.parse.urlsplit(self.path)
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, document = respond(self.command, url.path, dict(urllib.parse.parse_qsl(url.query)),
                                       json.loads(sent or "null"))
            body = json.dumps(document).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST = do_PUT = do_DELETE = handle_any  # noqa: N815

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()
            thread.join()


def foreign(subjects, **pages):
    """Returns a registry for serving() that has one version of each subject, and lists two subjects at a time."""
    pages = {"/config": {"compatibilityLevel": "BACKWARD", "normalize": False}} | pages
    for number, (subject, fields) in enumerate(subjects.items(), 1):
        path = f"/subjects/{urllib.parse.quote(subject, safe='')}/versions"
        pages |= {path: [1], f"{path}/1": {"subject": subject, "version": 1, "id": number, "schema": '"int"'} | fields}

    def respond(_method, path, query, _body):
        if path == "/subjects":
            return 200, list(subjects)[int(query["offset"]):][:2]
        return (200, pages[path]) if path in pages else (404, {"error_code": 404, "message": "Not found"})
    return respond


# ---- Subjects ----

def test_configure_sets_and_resets_a_level(sh):
    line = "flotilla schema configure tuned"
    assert sh(f"{line} --compatibility full") == "compatibility: FULL\npolicy: STRICT\nnormalize: false\n"
    assert sh.json(f"{line} --normalize --policy lenient") == rest(sh, "GET", "/config/tuned") == {
        "compatibilityLevel": "FULL", "normalize": True, "compatibilityPolicy": "LENIENT"}
    assert "normalize: false" in sh(f"{line} --no-normalize")
    assert "A compatibility level is" in sh.refusal(f"{line} --compatibility sideways")
    assert sh(f"{line} --reset") == sh(f"{line} --reset") == sh("flotilla schema configure --global")


def test_list_asks_for_smaller_pages(sh):
    rows = [{"subject": f"s{number}", "version": 1, "id": number, "schema": "{}"} for number in range(40)]

    def respond(_method, _path, query, _body):
        page = rows[int(query["offset"]):][:int(query["limit"])]
        return (200, page) if len(page) < 20 else (422, {"error_code": 42209, "message": "Too large"})

    with serving(respond) as (url, _):
        assert [row["id"] for row in sh.json(f"flotilla schema list --registry {url}")] == list(range(40))


def test_register_list_get_and_delete(sh):
    subject = "a/b c?%"
    first = register(sh, subject, record("Life", id="long"))
    second = register(sh, subject, record("Life", id="long", colour=RED))
    assert (first["version"], second["version"]) == (1, 2)
    assert sh(f"flotilla schema register '{subject}' - --type avro", record("Life", id="long")) == (
        f"{subject}: version 1, id {first['id']}\n")
    assert subject in sh("flotilla schema list").splitlines()
    assert re.search(rf"^a/b c\?% +2 +{second['id']} +AVRO +live$", sh("flotilla schema ls -o table"), re.M)
    assert sh(f"flotilla schema get '{subject}'") == record("Life", id="long", colour=RED) + "\n"
    for choice in (f"'{subject}' --version 1", f"--id {first['id']}", f"--id {first['guid']}"):
        assert sh(f"flotilla schema get {choice}") == record("Life", id="long") + "\n"

    assert "soft-deleted first" in sh.refusal(f"flotilla schema delete '{subject}' --permanent")
    assert sh(f"flotilla schema delete '{subject}' --version 1") == f"{subject}: soft-deleted version 1\n"
    assert sh(f"flotilla schema list '{subject}'") == "2\n"
    assert [(row["version"], row["deleted"]) for row in sh.json(f"flotilla schema list '{subject}' --deleted")] == [
        (1, True), (2, False)]
    assert sh.json(f"flotilla schema get '{subject}' --version 1 --deleted")["id"] == first["id"]
    assert sh.json(f"flotilla schema rm '{subject}'") == {"subject": subject, "versions": [2], "permanent": False}
    assert subject not in sh("flotilla schema list").splitlines()
    assert {"subject": subject, "deleted": True} in sh.json("flotilla schema list --deleted")
    assert "permanently deleted versions 1,2" in sh(f"flotilla schema delete '{subject}' --permanent")
    assert subject in sh.refusal(f"flotilla schema list '{subject}' --deleted")


def test_check_names_the_field_and_changes_nothing(sh):
    (sh.directory / "good.avsc").write_text(record("Checked", id="long", colour=RED))
    (sh.directory / "bad.avsc").write_text(record("Checked", id="long", weight="int"))
    assert sh("flotilla schema check checked bad.avsc") == "checked: compatible\n"
    register(sh, "checked", record("Checked", id="long"))
    assert sh.json("flotilla schema check checked good.avsc --version 1")["is_compatible"]
    refused = sh.run("flotilla schema check checked bad.avsc")
    assert refused.returncode == 1 and re.match(r"checked: NOT compatible\n  .*weight", refused.stdout)
    assert "weight" in sh.refusal("flotilla schema register checked bad.avsc")
    assert sh("flotilla schema list checked") == "1\n"


@pytest.mark.parametrize(("line", "status", "said"), [
    ("schema get", 2, "either a subject or --id"),
    ("schema delete ''", 2, "not empty"),
    ("schema delete s --version latest", 2, "--version"),
    ("schema register s order.txt", 2, "--type"),
    ("schema register s none.avsc", 1, "none.avsc"),
    ("schema register s - --type avro --reference x", 2, "NAME=SUBJECT"),
    ("schema register s - --type avro --reference x=none:2", 1, "--reference x=none:2"),
    ("schema import", 2, "--from"),
    ("schema import --from http://ann:secret@127.0.0.1:1", 1, "must hold no login"),
    ("produce t --message M -v 1", 2, "--message needs --schema"),
    ("produce t --schema s --encoding hex", 2, "does not go with"),
    ("produce t --schema none -v 1", 1, "schema none: "),
])
def test_wrong_command_lines(sh, line, status, said):
    assert said in sh.refusal(f"flotilla {line}", status)


# ---- Records ----

@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_records_go_in_and_out_as_json(sh, case):
    topic, printed = case["name"], case["value"] | case.get("printed", {})
    reference = ""
    if "uses" in case:
        sh(f"flotilla schema register {topic}-used {SCHEMAS / case['uses']['file']}")
        reference = f"--reference {case['uses']['name']}={topic}-used"
    given = sh.json(f"flotilla schema register {topic}-value {SCHEMAS / case['file']} {reference}")["id"]
    sh(f"flotilla topic create {topic} -p 1")
    message = f"--message {case['message']}" if "message" in case else ""
    sh(f"flotilla produce {topic} --schema {topic}-value -k plain {message}", json.dumps(case["value"]))
    row = sh.json(f"flotilla consume {topic} -n 1 --decode")
    assert (row["key"], row["value"], row["value_schema_id"]) == ("plain", printed, given)
    assert "key_schema_id" not in row
    assert sh(f"flotilla consume {topic} -n 1 --encoding hex").startswith(f"00{given:08x}")


def test_keys_tombstones_headers_and_stored_bytes(sh):
    first = register(sh, "parts", record("Part", id="long"))
    register(sh, "parts", record("Part", id="long", colour=RED))
    key_id = register(sh, "parts-key", '"long"')["id"]
    sh("flotilla topic create parts -p 1")
    sh(f"flotilla produce parts -K= -Z --key-schema {key_id} --schema parts:1", '1={"id": 9223372036854775807}\n2=\n')
    sh("flotilla produce parts -i json --schema parts:latest", '{"value": {"id": 3}}')
    guid = base64.b64encode(b"\1" + uuid.UUID(first["guid"]).bytes).decode()
    sh("flotilla produce parts -i json", json.dumps({
        "key": "\0\0\0\0\0\0\0\4", "value": "\10", "headers": [{"key": "__value_schema_id", "value_base64": guid}]}))
    assert sh("flotilla consume parts -n 4 --decode -F '%k %v'").splitlines() == [
        '1 {"id":9223372036854775807}', "2 ", ' {"id":3,"colour":"red"}', '\0\0\0\0\0\0\0\4 {"id":4}']
    rows = [json.loads(line) for line in sh("flotilla consume parts -n 4 --decode -o json").splitlines()]
    assert (rows[0]["value"], rows[1]["value"], rows[3]["value_schema_id"]) == ({"id": 2**63 - 1}, None, first["guid"])
    assert sh("flotilla consume parts -n 1 --decode --key-encoding hex -F %k") == f"00{key_id:08x}02\n"

    # A configured registry changes the output only for people.
    configured = f"FLOTILLA_REGISTRY={sh.cluster.brokers[1].registry} flotilla consume parts -n 3"
    for form in ("| od -c", "-o json"):
        assert sh(f"{configured} {form}") == sh(f"flotilla consume parts -n 3 {form}")
    assert '"colour"' in sh.terminal(configured)
    assert '"colour"' not in sh.terminal(f"{configured} -o json") + sh.terminal("flotilla consume parts -n 3")


def test_a_topic_with_schema_validation_names_the_option(sh):
    sh("flotilla topic create validated -p 1 --config confluent.value.schema.validation=true")
    assert "--schema" in sh.refusal("echo plain | flotilla produce validated")


def test_what_does_not_fit_is_reported(sh):
    given = register(sh, "unfit-value", record("Unfit", id="long"))["id"]
    sh("flotilla topic create unfit -p 1")
    (sh.directory / "unfit.jsonl").write_text('{"value": {"id": 1}}\n{"value": {"id": "two"}}\n')
    assert f"unfit.jsonl:2: the value does not fit schema {given}" in sh.refusal(
        "flotilla produce unfit --schema unfit-value -i json -f unfit.jsonl")
    sh("flotilla produce unfit --encoding hex", f"00{given:08x}\n007f7f7f7f41\n007f7f7f7f42\n00{given:08x}02\n")
    result = sh.run("flotilla consume unfit -n 4 --decode -F '%o %V'")
    assert (result.returncode, result.stdout) == (1, "0 5\n1 6\n2 6\n3 8\n")
    assert re.findall(r"offset (\d) cannot be decoded with schema (\d+)", result.stderr) == [
        ("0", str(given)), ("1", str(0x7f7f7f7f))]
    assert "3 keys or values" in result.stderr


def test_a_group_commits_nothing_that_the_registry_has_left_unread(sh):
    register(sh, "waiting-value", record("Waiting", id="long"))
    sh("""flotilla topic create waiting -p 1 && flotilla produce waiting --schema waiting-value -v '{"id": 1}'""")
    line = "flotilla consume waiting -g waiters -n 1 --decode --registry"
    closed = f"127.0.0.1:{sh.cluster.ports.take()}"
    result = sh.run(f"{line} {closed}")
    assert (result.returncode, result.stdout) == (1, "") and closed in result.stderr
    assert sh(f"{line} {closed},http://{sh.cluster.brokers[1].registry}/") == '{"id":1}\n'


def test_the_commands_of_the_manual(sh):
    section = (ROOT / "docs/guides/SCHEMAS.md").read_text().split("\n## Use the tool\n")[1].split("\n## ")[0]
    output = sh("".join(re.findall(r"```sh\n(.*?)```", section, re.S)))
    assert '{"item":"pear","count":3}' in output


# ---- Addresses and logins ----

def test_a_broker_without_a_registry_says_so(make_cluster):
    assert "has no registry_listener" in Shell(make_cluster(size=1).start()).refusal("flotilla schema list")


def test_a_busy_registry_is_asked_again_and_its_text_is_escaped(sh):
    responses = [(200, {"schema": "\x1b[2J"}), (500, {"error_code": 50004, "message": "No leader"})]
    with serving(lambda *_: responses.pop()) as (url, _):
        assert "\\x1b[2J" in sh.terminal(f"flotilla schema get s --registry {url}")


def test_logins_reach_only_their_own_registry(make_cluster):
    cluster = make_cluster(size=1)
    authority = CertificateAuthority(cluster.directory / "authority")
    keys = authority.listener_keys() | {"sasl": PASSWORD_MECHANISMS}
    secure(cluster, clients=keys, schemas=keys | {"for": "registry"})
    sh = Shell(cluster.start())
    login = f"--tls-ca {authority.certificate} --user {ADMIN} --password-file {cluster.directory}/admin.password"
    address = f"127.0.0.1:{cluster.brokers[1].listener_ports['schemas']}"
    assert "wants authentication" in sh.refusal(f"flotilla schema list --registry {address} --tls-ca {authority.certificate}")
    assert "wants TLS" in sh.refusal(f"flotilla schema list --registry {address}")
    sh(f"flotilla profile set new --registry {address} {login} --allow-plain-without-tls && echo theirs > old.password")
    with serving(foreign({"s": {}})) as (url, requests):
        sh(f"flotilla -P new schema import --from {url}")
        assert {(method, authorization) for method, _, authorization in requests} == {("GET", None)}
        requests.clear()
        sh(f"flotilla profile set old --registry {url} --user ann --password-file old.password --allow-plain-without-tls")
        sh("flotilla -P new schema import --from-profile old")
        assert {authorization for _, _, authorization in requests} == {"Basic " + base64.b64encode(b"ann:theirs").decode()}
    assert sh(f"flotilla schema list {login}") == "s\n"


# ---- Import ----

def content(sh):
    subjects = sh("flotilla schema list --deleted").splitlines()
    return ({subject: sh.json(f"flotilla schema list {subject} --deleted") for subject in subjects},
            rest(sh, "GET", "/schemas?deleted=true"), rest(sh, "GET", "/config"), rest(sh, "GET", "/config/z-base"))


def test_import_copies_a_registry_and_can_be_repeated(target, make_cluster):
    source = new_shell(make_cluster(size=1, registry=True))
    register(source, "gap", record("Gap", id="long"))
    source("flotilla schema delete gap && flotilla schema delete gap --permanent")
    register(source, "z-base", record("Base", id="long"))
    register(source, "z-base", record("Base", id="long", colour=RED))
    for subject, version in (("a-user", 2), ("b-gone", 1)):
        register(source, subject, '["null", "Base"]', f"--reference Base=z-base:{version}")
    source(f"flotilla schema register y-used {SCHEMAS}/customer.proto")
    source(f"flotilla schema register c-order {SCHEMAS}/order.proto --reference customer.proto=y-used")
    source("flotilla schema delete b-gone && flotilla schema delete z-base --version 1")
    rest(source, "PUT", "/config", {"compatibility": "FULL"})
    rest(source, "PUT", "/config/z-base", {"compatibility": "NONE"})
    line = f"flotilla schema import --from {source.cluster.brokers[1].registry}"

    assert target(f"{line} --dry-run") == "would import 6 of 6 versions; soft deletions: 2, configs: 2\n"
    assert target("flotilla schema list --deleted") == ""
    assert target.json(line) == {"versions": 6, "imported": 6, "deleted": 2, "configs": 2, "dry_run": False}
    assert content(target) == content(source)
    assert rest(target, "GET", "/mode") == {"mode": "READWRITE"}
    assert target(line) == "imported 0 of 6 versions; soft deletions: 0, configs: 0\n"

    rest(target, "PUT", "/mode", {"mode": "READONLY"})
    last = register(source, "z-base", '"string"')
    source("flotilla schema delete c-order && flotilla schema delete y-used")
    assert target(line) == "imported 1 of 7 versions; soft deletions: 2, configs: 0\n"
    assert content(target) == content(source)
    assert rest(target, "GET", "/mode") == {"mode": "READONLY"}
    rest(target, "PUT", "/mode", {"mode": "READWRITE"})
    assert register(target, "new", record("New", id="long"))["id"] > last["id"]


def test_import_names_what_it_cannot_carry(target):
    register(target, "own", '"long"')
    spaced = '{ "type" : "double" }'
    subjects = {"taken": {}, "ruled": {"ruleSet": {"domainRules": [{}]}}, "tagged": {"metadata": {"tags": 1}},
                ":.test:s": {}, "needy": {"references": [{"name": "N", "subject": "lost", "version": 3}]},
                "own": {}, "fine": {"schema": spaced, "metadata": {}, "ruleSet": None}}
    pages = {"/contexts": [".", ".test"], "/config/fine": {"compatibilityLevel": "NONE", "alias": "other"}}
    with serving(foreign(subjects, **pages)) as (url, _):
        said = target.refusal(f"flotilla schema import --from {url}")
        for obstacle in ("taken version 1 has the id 1, which the target has given to own version 1",
                         "ruled version 1 has a ruleSet", "tagged version 1: Metadata may have", ":.test:: contexts",
                         ":.test:s: subjects in contexts", "needy version 1 refers to lost version 3",
                         "own version 1 has another schema or id", "fine has the config alias"):
            assert obstacle in said
        assert target("flotilla schema list") == "own\n"
        excluded = ("taken", "ruled", "tagged", ":.test:", "needy", "own", "alias")
        target(f"flotilla schema import --from {url} --exclude " + " --exclude ".join(excluded))
    assert (target("flotilla schema get --id 7"), rest(target, "GET", "/config/fine")) == (
        spaced + "\n", {"compatibilityLevel": "NONE"})


def test_import_takes_any_text_with_its_metadata_and_config(target):
    metadata = {"properties": {"owner": "billing"}}
    subjects = {"broken": {"schema": "{"}, "tagged": {"metadata": metadata | {"tags": {}, "sensitive": None}}}
    configs = {"/config": {"compatibilityLevel": "FULL", "normalize": True},
               "/config/tagged": {"compatibilityLevel": "NONE", "normalize": False, "compatibilityPolicy": "LENIENT"}}
    with serving(foreign(subjects, **configs)) as (url, _):
        for count in (2, 0):
            assert target(f"flotilla schema import --from {url}") == f"imported {count} of 2 versions; soft deletions: 0, configs: {count}\n"
    assert (target("flotilla schema get broken"), target.json("flotilla schema get --id 2")["metadata"]) == ("{\n", metadata)
    assert {path: rest(target, "GET", path) for path in configs} == configs


@pytest.mark.parametrize(("options", "pages", "passes", "next_id"), [
    ("--exclude ruled", {}, True, 8),
    ("--exclude ruled --dry-run", {}, True, 1),
    ("", {}, False, 8),
    ("", {"/schemas/ids/1": {"maxId": 20}, "/subjects/ruled/versions": {}}, False, 21)])
def test_no_id_of_the_source_is_given_again(target, options, pages, passes, next_id):
    whole = foreign({"plain": {}, "ruled": {"id": 7, "ruleSet": {"domainRules": [{}]}}})
    with serving(lambda method, path, *more: (200, pages[path]) if path in pages else whole(method, path, *more)) as (url, _):
        (target if passes else target.refusal)(f"flotilla schema import --from {url} {options}")
    assert register(target, "new", '"long"')["id"] == next_id


def test_a_dry_run_finds_what_the_import_finds(target):
    register(target, "gone", '"long"')
    target("flotilla schema delete gone && flotilla schema delete gone --permanent")
    rest(target, "PUT", "/mode/locked", {"mode": "READONLY"})
    subjects = {"reused": {}, "locked": {}, "huge": {"schema": "x" * (2**20 + 1)}, "odd": {"schemaType": "XML"}, "zero": {"id": 0},
                "twin": {"id": 7, "schema": '"null"'}, "fine": {}}
    with serving(foreign(subjects, **{"/config/fine": {"compatibilityLevel": "SIDEWAYS"}})) as (url, _):
        said = target.refusal(f"flotilla schema import --from {url} --dry-run")
        assert target.refusal(f"flotilla schema import --from {url}") == said
    for obstacle in ("reused version 1: Id 1", "locked has a mode", "huge version 1: ", "odd version 1: ", "zero version 1: ",
                     "twin version 1 has the id of fine", "fine has the config compatibilityLevel"):
        assert obstacle in said
    assert target("flotilla schema list") == ""


def test_an_interrupted_import_restores_the_mode(sh):
    empty, writes, released = foreign({}, **{"/mode": {"mode": "READWRITE"}}), [], threading.Event()

    def slow(method, path, query, body):
        if method == "GET":
            return empty(method, path, query, body)
        writes.append(body.get("mode", path))
        if method == "POST":
            released.wait(PATIENCE_SECONDS)
        return 200, body

    with (serving(foreign({"a": {}, "b": {}})) as (source, _), serving(slow) as (url, _),
          sh.background(f"flotilla schema import --from {source} --registry {url}") as (process, _)):
        wait_for(lambda: len(writes) == 2, "the first version")
        process.send_signal(signal.SIGINT)
        released.set()
        assert process.wait(PATIENCE_SECONDS) == 1 and b"not complete" in process.stderr.read()
    assert writes == ["IMPORT", "/subjects/b/versions", "READWRITE"]  # the highest id comes first
