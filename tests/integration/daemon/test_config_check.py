"""flotillad --check, config from the environment, and what the broker tells a service manager."""
import os
import pathlib
import select
import shutil
import socket
import subprocess
import tempfile

import pytest

from cluster import BUILD, PATIENCE_SECONDS

FREE_PORTS = {f"FLOTILLAD_{name}_LISTENER": "127.0.0.1:0" for name in ("KAFKA", "PEER", "ADMIN")}


def check(directory, text, *flags, **variables):
    (directory / "c.yaml").write_text(text if "data_directory" in text else f"{text}\ndata_directory: data\n")
    return subprocess.run([BUILD / "flotillad", "--check", "c.yaml", *flags], cwd=directory, text=True, check=False,
                          capture_output=True, timeout=PATIENCE_SECONDS, env=os.environ | variables)


def faults(*arguments, **variables):
    result = check(*arguments, **variables)
    assert result.returncode == 2 and result.stdout == "", result.stderr
    return result.stderr


def test_every_fault_is_named_once_and_nothing_is_written(tmp_path):
    lines = [
        ("brokerid: 2", "c.yaml:1: unknown key 'brokerid'; did you mean 'broker_id'?"),
        ("log.dirs: /data", "c.yaml:2: unknown key 'log.dirs'; did you mean 'data_directory'?"),
        ("shards: 99", "c.yaml:3: shards: '99' is not allowed; it takes a number from 0 to 64"),
        ("sasl: [PLAIN]", "it belongs into an entry of listeners"),
        ("listeners:\n- {name: a, address: 9092}", "c.yaml:6: address: '9092' is not allowed"),
        ("- {name: b, address: '127.0.0.1:1', rack: r}", "do not indent it"),
        ("- {name: c, address: '127.0.0.1:2', tls_certificate: c.pem, tls_key: c.key}", "c.pem: No such file"),
        ("- {name: d, address: '0.0.0.0:3'}", "clients are not authenticated"),
        ("- {name: e, address: 'name.invalid:4', sasl: SCRAM-SHA-256}", "no IP address of this machine"),
        ("- {name: f, address: '127.0.0.1:5', principal_rules: 'RULE:(/x/'}", "listener f: principal_rules"),
        ("peer_listener: 127.0.0.1:1", "listeners b and brokers both have port 1"),
        ("heartbeat_ms: 400", "three times heartbeat_ms"),
        ("peer_allow: [everybody]", "not an address block"),
        ("first_admin: a\nfirst_admin_password_file: p", "first_admin_password_file: cannot read p"),
        ("admin_tokens_file: t", "admin_tokens_file t"),
        ("oauth_jwks: k", "oauth_jwks k"),
        ("run_as: no-such-user", "there is no such user"),
    ]
    told = faults(tmp_path, "\n".join(line for line, _ in lines))
    for _, fault in lines:
        assert told.count(fault) == 1, fault
    assert told.endswith(f"the config has {len(lines)} faults\n")
    assert os.listdir(tmp_path) == ["c.yaml"]


def test_a_warning_is_no_fault(tmp_path):
    result = check(tmp_path, "super_users: User:a")
    assert result.returncode == 0 and "warning: The config names an administrator" in result.stderr


def test_the_list_of_faults_has_an_end_and_steers_no_terminal(tmp_path):
    told = faults(tmp_path, '"\\e[2J\\n\\x9b": 1\n' * 50000)
    assert told.count("\n") == 51 and told.endswith("50 faults or more\n") and told.replace("\n", "").isprintable()


def test_a_blank_after_the_first_password_gets_a_warning(tmp_path):
    (tmp_path / "p").write_text("a long password \n")
    result = check(tmp_path, "data_directory: .\nfirst_admin: a\nfirst_admin_password_file: p")
    assert result.returncode == 0 and "ends with a blank" in result.stderr


def test_root_checks_as_the_owner_of_the_data():
    if os.geteuid() != 0:
        pytest.skip("needs root")
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        (directory / "p").write_text("a long password\n")
        (directory / "p").chmod(0o600)
        text = "data_directory: .\nfirst_admin: a\nfirst_admin_password_file: p"
        assert check(directory, text).returncode == 0
        shutil.chown(directory, "nobody")
        assert "cannot read p: Permission denied" in faults(directory, text)


@pytest.mark.parametrize(("flags", "winner"), [([], 2), (["--environment"], 3), (["--broker-id=4", "--environment"], 4)])
def test_flags_win_over_variables_and_those_over_the_file(tmp_path, flags, winner):
    assert f"broker {winner} " in check(tmp_path, "broker_id: 2", *flags, FLOTILLAD_BROKER_ID="3").stdout


def test_wrong_variables_are_faults_but_those_of_kubernetes_are_not(tmp_path):
    told = faults(tmp_path, "", "--environment", FLOTILLAD_AUTHORISATION="true", FLOTILLAD_LISTENERS="[{name: a}]",
                  FLOTILLAD_PORT="tcp://127.0.0.1:1", FLOTILLAD_SERVICE_HOST="127.0.0.1", FLOTILLAD_PORT_1_TCP_PORT="1")
    assert "did you mean 'FLOTILLAD_AUTHORIZATION'?" in told
    assert "FLOTILLAD_LISTENERS:1: listener a: address is missing" in told
    assert told.endswith("has 2 faults\n")


@pytest.mark.parametrize("is_abstract", [False, True])
def test_a_broker_notifies_its_manager_and_can_be_checked_while_it_runs(tmp_path, is_abstract):
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        name = f"@{folder}" if is_abstract else f"{folder}/socket"
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(PATIENCE_SECONDS)
        command = [BUILD / "flotillad", "--environment", "--data-directory", "data"]
        subprocess.run([*command, "--init"], cwd=tmp_path, check=True)
        with subprocess.Popen(command, cwd=tmp_path, env=os.environ | FREE_PORTS | {"NOTIFY_SOCKET": name}) as broker:
            try:
                assert manager.recv(100) == b"READY=1"
                assert check(tmp_path, "").returncode == 0
                assert "belongs to broker 1, not to broker 2" in faults(tmp_path, "broker_id: 2")
                broker.terminate()
                assert manager.recv(100) == b"STOPPING=1"
                assert broker.wait(PATIENCE_SECONDS) == 0
            finally:
                broker.kill()


@pytest.mark.parametrize(("path", "fault"), [("missing/data", "missing does not exist"), ("~/data", "only a shell knows ~"),
                                             ("link", "link does not exist"), ("d1,d2", "looks like a list")])
def test_the_check_refuses_a_data_directory_that_init_cannot_make(tmp_path, path, fault):
    (tmp_path / "link").symlink_to("nowhere")
    assert fault in faults(tmp_path, f"data_directory: {path}")
    assert check(tmp_path, "data_directory: new/").returncode == 0


def test_a_data_directory_that_exists_may_have_a_comma(tmp_path):
    (tmp_path / "d1,d2").mkdir()
    assert check(tmp_path, "data_directory: d1,d2").returncode == 0


def test_a_peer_listener_that_the_other_brokers_cannot_reach_is_named(tmp_path):
    controllers = "controllers: [1@one.invalid:19093]\nallow_insecure: true\npeer_allow: [127.0.0.0/8]\n"
    assert "set peer_listener to 0.0.0.0:19093" in check(tmp_path, controllers).stderr
    assert "peer_listener" not in check(tmp_path, controllers + "peer_listener: 0.0.0.0:19093").stderr


def test_kafkas_variables_start_a_broker_that_says_when_it_is_ready(tmp_path):
    variables = {"KAFKA_NODE_ID": "0", "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0", "KAFKA_LOG_DIRS": "data",
                 "KAFKA_HEAP_OPTS": "-Xmx1g", "FLOTILLAD_SHARDS": "1", "FLOTILLAD_LOG_LEVEL": "WARNING"}
    command, environment = [BUILD / "flotillad", "--kafka-environment", "--environment"], os.environ | FREE_PORTS | variables
    subprocess.run([*command, "--init"], cwd=tmp_path, env=environment, check=True)
    with subprocess.Popen(command, cwd=tmp_path, text=True, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as broker:
        try:
            assert select.select([broker.stdout], [], [], PATIENCE_SECONDS)[0]
            assert "[KafkaServer id=1000] started" in broker.stdout.readline()
            broker.terminate()
            _, log = broker.communicate(timeout=PATIENCE_SECONDS)
        finally:
            broker.kill()
    assert broker.returncode == 0 and (tmp_path / "data/meta").exists()
    assert "no effect in Flotilla: KAFKA_HEAP_OPTS" in log and "has no broker 0" in log and "level=info" not in log


def test_a_directory_of_kafka_is_refused_and_stays_untouched(tmp_path):
    (tmp_path / "logs").mkdir()
    (tmp_path / "logs/meta.properties").write_text("version=1\n")
    assert "belongs to Kafka" in faults(tmp_path, "data_directory: logs")
    start = subprocess.run([BUILD / "flotillad", "--config", "c.yaml", "--environment"], cwd=tmp_path, text=True, check=False,
                           capture_output=True, timeout=PATIENCE_SECONDS, env=os.environ | FREE_PORTS)
    assert start.returncode == 2 and "belongs to Kafka" in start.stderr
    assert os.listdir(tmp_path / "logs") == ["meta.properties"]


def test_only_a_key_that_is_set_is_said_to_have_no_effect(tmp_path):
    listeners = "listeners: [{name: schemas, for: registry, address: '127.0.0.1:8081'}]\n"
    assert "registry_listener" not in check(tmp_path, listeners).stderr
    assert "registry_listener has no effect" in check(tmp_path, listeners + "registry_listener: 127.0.0.1:8082").stderr


def test_a_gateway_needs_its_prefix(tmp_path):
    assert check(tmp_path, "nat_gateway: 192.0.2.1/24").returncode == 0
    for text in ("192.0.2.1", "192.0.2.1/33", "gateway/8"):
        assert "nat_gateway" in faults(tmp_path, f"nat_gateway: {text}")
