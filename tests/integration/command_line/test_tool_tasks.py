"""The 36 everyday tasks, each as a line in a shell that knows one address of the cluster."""
import contextlib
import json
import re
import signal
import socket
import socketserver
import sys
import threading
import time

import pytest
from confluent_kafka import Consumer, TopicPartition

from cluster import PATIENCE_SECONDS, Cluster, wait_for
from shell import Shell
from membership.test_membership import add_broker


@pytest.fixture(scope="module")
def sh(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("tasks"), offsets_topic_partitions=3, group_initial_rebalance_delay_ms=0)
    try:
        shell = Shell(cluster.start())
        shell("flotilla topic create ten -p 2")
        # Record n lies in partition n % 2, and is 9.5 - n hours old.
        now = int(time.time() * 1000)
        shell("flotilla produce ten -i json", "".join(
            json.dumps({"partition": n % 2, "value": str(n), "timestamp": now - (19 - 2 * n) * 1800000}) + "\n"
            for n in range(10)))
        yield shell
    finally:
        cluster.end()


def rows(text):
    return [line.split() for line in text.splitlines()]


def digits(text):
    return "".join(sorted(text.split()))


def test_01_05_06_create_describe_and_configure(sh):
    def configs():
        return re.findall(r"(\S+)  \(topic\)", sh("flotilla topic describe made"))

    sh("flotilla topic create made --dry-run")
    assert "--config" in sh.refusal("flotilla topic create made retention.ms=-1", 2)
    assert sh("flotilla topic create made --partitions=3 -r2 -c retention.ms=1h -c segment.bytes=64MiB") == "created made\n"
    assert configs() == ["retention.ms=3600000", "segment.bytes=67108864"]
    assert [len(row["replicas"]) for row in sh.json("flotilla topic describe made")["partitions"]] == [2, 2, 2]
    sh("flotilla topic configure made segment.ms=1d --dry-run")
    sh("flotilla topic configure made retention.ms=7d retention.bytes=1GB -d segment.bytes")
    wait_for(lambda: configs() == ["retention.bytes=1000000000", "retention.ms=604800000"], "the new configs")
    assert rows(sh("flotilla topic describe ten -o table"))[2][4:6] == ["0", "5"]


def test_02_several_topics(sh):
    assert sh("flotilla topic create s.a s.b,s.c s.a bus.a").count("created") == 4
    assert re.findall(r"^(\S+):", sh("flotilla topic describe s.a s.b"), re.M) == ["s.a", "s.b"]
    assert "--yes" in sh.refusal("flotilla topic delete -r 's[.].'", 2)
    sh.refusal("flotilla topic delete 's.a s.b'")
    sh.refusal("flotilla topic delete s.a dry-run")
    sh.refusal("flotilla topic delete -dry-run s.a", 2)
    sh.refusal("flotilla topic delete -r '' --yes")
    assert sh("flotilla topic delete -r 's[.][ab]' --yes") == "deleted s.a\ndeleted s.b\n"
    assert sh("flotilla topic rm s.c bus.a") == "deleted bus.a\ndeleted s.c\n"


def test_02_a_script_that_provisions_may_run_twice(sh):
    assert sh("flotilla topic create p.a; flotilla topic create p.a p.b -p 2 --if-not-exists") == (
        "created p.a\nkept p.a\ncreated p.b\n")
    assert "  cleanup.policy=delete  (default)\n" in sh("flotilla topic describe p.a --all-configs")
    assert sh("flotilla topic delete p.a p.c p.b --if-exists") == "deleted p.a\nskipped p.c\ndeleted p.b\n"
    assert sh("flotilla topic delete -r 'p[.]z' --yes --if-exists") == ""
    sh.refusal("flotilla topic create 'p a' --if-not-exists")


def test_03_add_partitions(sh):
    sh("flotilla topic create grown -p 1; flotilla topic add-partitions grown --total 9 --dry-run")
    assert sh("flotilla topic add-partitions grown -n 2") == "grown has 3 partitions\n"
    wait_for(lambda: sh("flotilla topic list grown") == "grown  (3 partitions)\n", "three partitions")
    assert "3" in sh.refusal("flotilla topic add-partitions grown --total 2")


def test_04_07_records_and_sizes(sh):
    def sizes():
        (topic,) = sh.json("flotilla topic list wide")["topics"]
        return topic["bytes"] // 100000, topic["disk_bytes"] // 100000

    sh("flotilla topic create wide; head -c 500000 /dev/urandom | flotilla produce wide -i whole")
    wait_for(lambda: sizes() == (5, 15), "three copies")
    assert [row[:4] for row in rows(sh("flotilla topic list ten wide --by-size"))] == [
        ["TOPIC", "PARTITIONS", "REPLICAS", "RECORDS"], ["wide", "1", "3", "1"], ["ten", "2", "3", "10"]]


def test_08_trim(sh):
    sh("flotilla topic create cut -p 2; flotilla consume ten -e -o json | flotilla produce cut -i json")
    assert "would delete 5 records" in sh("flotilla topic trim cut --before end --dry-run")
    assert "nothing was changed" in sh.refusal("flotilla topic trim cut --before 6")
    sh.refusal("flotilla topic trim cut -p '' --before end", 2)
    sh.refusal("flotilla topic trim '' --before end")
    assert "future" in sh.refusal("flotilla topic trim cut --before 2206-03-01", 2)
    sh("flotilla topic trim cut -p 0 --before 2")
    assert digits(sh("flotilla consume cut -e")) == "13456789"
    sh("flotilla topic trim cut --before 3h")
    assert digits(sh("flotilla consume cut -e --offset 1")) == "789"


def test_09_12_send_a_file_and_read_all(sh):
    sh("flotilla topic create lines; seq 30000 > lines; flotilla produce lines -f lines")
    sh("flotilla consume lines --exit | cmp - lines")


def test_10_11_14_keys_headers_tombstones(sh):
    sh(r"""flotilla topic create parts
           flotilla produce parts -k --help -H a=1 -H a= -H b --timestamp 2020-02-29T12:00:00.5+01:00 -v one
           printf 'k\ttwo\nempty\t\n' | flotilla produce parts -ZK '\t'
           flotilla produce parts -k k --tombstone""")
    assert sh("flotilla consume parts -eF '%o %k %V %v|%h'") == "0 --help 3 one|a=1,a=,b\n1 k 3 two|\n2 empty -1 |\n3 k -1 |\n"
    assert sh("flotilla consume parts -vn1") == "parts-0@0 2020-02-29T11:00:00.500Z key=--help headers=a=1,a=,b value=one\n"


def test_11_a_key_finds_the_partition_of_javas_clients(sh):
    keys = "".join(f"user-{number}:v\n" for number in range(12))
    sh("flotilla topic create users -p 6 -r 1 -c cleanup.policy=compact")
    sh("kcat -P -b $FLOTILLA_BROKERS -t users -K : -X partitioner=murmur2_random", keys)
    sh("flotilla profile set java -b $FLOTILLA_BROKERS --partitioner murmur2")
    assert sh.run("flotilla -P java produce users -K : -Z", keys.replace("v", "")).stderr == "12 messages acknowledged\n"
    sh("flotilla -P java produce users -i json", '{"key": "user-5", "value": "early", "timestamp": 0}')
    assert len(set(sh("flotilla consume users -eF '%k %p'").splitlines())) == 12
    assert [row[4:] for row in rows(sh("flotilla consume users -ev --key user-1"))] == [["value=v"], ["tombstone", "value="]]
    assert "--partitioner murmur2" in sh.run("flotilla produce users -k k --tombstone").stderr
    assert "needs a key" in sh.refusal("flotilla produce users -v keyless")


def test_12_filters(sh):
    sh("flotilla topic create found -r 1; (echo a:first; echo hat:b; seq -f n:%g 99) | flotilla produce found -K :")
    assert sh("flotilla consume found --key 61 --key-encoding hex --last 1") == "first\n"
    assert sh("flotilla consume found --contains a -n 2 -F %k") == "a\nhat\n"
    assert sh("flotilla consume found --contains 99 -e") == "99\n"


def test_13_follow(sh):
    sh("flotilla topic create tail; seq 3 | flotilla produce tail")
    with sh.background("flotilla consume tail -f --last 1") as (reader, output):
        wait_for(lambda: output() == "3\n", "the last record")
        sh("flotilla produce tail -v 4")
        wait_for(lambda: output() == "3\n4\n", "the new record")
        reader.send_signal(signal.SIGINT)
        assert reader.wait(PATIENCE_SECONDS) == 0
    with sh.background("flotilla consume tail -f") as (_, output):
        assert wait_for(lambda: sh("flotilla produce tail -v new") or output(), "a new record").startswith("new")


def test_15_16_the_last_records_and_times(sh):
    assert sh("flotilla consume ten --last 3") == "7\n8\n9\n"
    assert sh("flotilla consume ten --last 99").split() == list("0123456789")
    assert digits(sh("flotilla consume ten --offset -2 -e")) == "6789"
    assert sh("flotilla consume ten --since 1h -e") == "9\n"
    assert digits(sh("flotilla consume ten --since 5h --until 2h")) == "567"


def test_17_binary_values(sh):
    sh("flotilla topic create binary; head -c 1040000 /dev/urandom > file; flotilla produce binary -i whole -f file")
    sh(r"flotilla consume binary -eF '%v\c' | cmp - file")
    sh("flotilla produce binary --encoding hex -v 00FF")
    assert sh("flotilla consume binary -l1 --encoding base64") == "AP8=\n"
    assert ":1:" in sh.refusal("echo 0g | flotilla produce binary --encoding hex")


def test_18_several_topics_and_patterns(sh):
    sh("flotilla topic create m1 m2 m22; for t in m1 m2 m22; do flotilla produce $t -v x; done")
    for words in ("m1 m2", "m1,m2", "-r 'm.{1,1}'", "-r m. -g many"):
        assert sorted(sh(f"flotilla consume {words} -eF %t").split()) == ["m1", "m2"]


def test_19_20_lag_of_a_stuck_group(sh):
    settings = {"bootstrap.servers": sh.cluster.bootstrap, "group.id": "stuck", "client.id": "slow",
                "enable.auto.commit": False}
    with contextlib.closing(Consumer(settings)) as member:
        member.subscribe(["ten"])
        wait_for(lambda: member.poll(0.1) or member.assignment(), "an assignment")
        member.commit(offsets=[TopicPartition("ten", 1, 2)], asynchronous=False)
        assert ["stuck", "Stable", "1", "2", "3", "5"] in rows(sh("flotilla group list -o table"))
        text = sh("flotilla group describe stuck -o table")
        assert [[*row[:5], row[6][:4]] for row in rows(text)[2:4]] == [
            ["ten", "0", "-", "5", "-", "slow"], ["ten", "1", "2", "5", "3", "slow"]]
        assert "total lag 3, and 5 more" in text
        assert [(row["lag"], row["uncommitted"]) for row in sh.json("flotilla group describe stuck")["offsets"]] == [
            (0, 5), (3, 0)]
        wait_for(lambda: re.search(r"^stuck +1 +3 .* 5$", sh("flotilla top"), re.M), "the uncommitted records in top")
        assert "stop it first" in sh.refusal("flotilla group delete-offsets stuck -t ten")
        assert sh.refusal("flotilla group reset-offsets stuck -t ten --to end").count("stop them first") == 1


def test_21_rewind(sh):
    def after(words, text=""):
        sh(f"flotilla group reset-offsets back {words}", text)
        return [row["offset"] for row in sh.json("flotilla group describe back")["offsets"]]

    assert after("-t ten --to 3h") == [4, 3]
    sh("flotilla group describe back --csv > saved.csv")
    assert after("-t ten --to end --dry-run") == [4, 3]
    assert after("--all-topics --shift -2") == [2, 1]
    assert after("-t ten -p 1 --shift 99") == [2, 5]
    for second, message in (("ten,1,6", "nothing was changed"), ("ten,0,1", "twice"), ("ten,1,1.5", ":2:")):
        assert message in sh.refusal(f"printf 'ten,0,0\\n{second}' | flotilla group reset-offsets back --from-file -")
    assert after("--from-file -", '\ufeffTopic;Partition;Offset\r\n"ten";1;0\r\n;;\r\n') == [2, 0]
    assert after("--from-file saved.csv") == [4, 3]


def test_21_a_group_forgets_one_topic(sh):
    sh("flotilla topic create left -r 1; flotilla group seek former -t ten,left --to 0")
    assert sh("flotilla group delete-offsets former -t ten -p 1 --dry-run") == "would delete offset 0 of former in ten-1\n"
    assert sh("flotilla group delete-offsets former -t ten").count("deleted offset 0") == 2
    assert sh("flotilla group describe former --csv") == "left,0,0\n"
    assert "has no offsets" in sh.refusal("flotilla group delete-offsets former -t ten")


def test_21_a_wrong_name_deletes_no_group(sh):
    sh("flotilla group seek one -t ten --to 0; flotilla group seek two -t ten --to 0")
    sh.refusal("flotilla group delete one dry-run")
    assert sh("flotilla group delete one two") == "deleted one\ndeleted two\n"


def test_22_a_wait_for_health_takes_no_verdict_from_before_its_start(sh):
    wait = f"flotilla cluster health --wait {PATIENCE_SECONDS}s"
    assert sh.json(wait)["time_ms"] < sh.json(wait)["time_ms"]


def test_22_23_24_a_broker_comes_fails_and_goes(make_cluster):
    cluster = make_cluster(tls=False).start()
    sh = Shell(cluster)
    sh("flotilla topic create spread -p 4 -r 3")
    assert sh(f"flotilla cluster health --wait {PATIENCE_SECONDS}s").startswith("ok: 3 of 3")
    assert sh("flotilla topic describe --under-replicated") == ""
    fourth = add_broker(cluster, 4)
    assert "3 replicas moved" in sh("flotilla cluster add 4")
    fourth.kill()
    wait_for(lambda: "Broker 4 is down" in sh.run("flotilla cluster health").stdout, "the verdict")
    sh.refusal("flotilla cluster health", 3)
    wait_for(lambda: sh("flotilla topic describe -u").count("  partition ") == 3, "three short partitions")
    wait_for(lambda: re.search(r"31mDOWN.*Broker 4 is down", sh.terminal("flotilla cluster status"), re.S), "red")
    sh("flotilla cluster decommission 4")
    sh(f"flotilla cluster health --wait {PATIENCE_SECONDS}s")


def test_25_move_a_topic(sh):
    sh("flotilla topic create moved -r 1; flotilla topic reassign moved --replicas 2,3 --wait")
    wait_for(lambda: "replicas 2,3 " in sh("flotilla topic describe moved"), "the new replicas")
    assert "the cluster has 3" in sh.refusal("flotilla topic reassign moved -r 4")
    sh("flotilla topic reassign moved -r 3 --wait")
    wait_for(lambda: "replicas 2,3,1 " in sh("flotilla topic describe moved"), "a third replica")


def test_26_broker_configs(sh):
    sh("flotilla cluster configure log.retention.ms=30d; flotilla cluster configure --id 2 log.retention.ms=40d")
    wait_for(lambda: [(row["value"], row["brokers"]) for row in sh.json("flotilla cluster config log.retention.ms")]
             == [("2592000000", [1, 3]), ("3456000000", [2])], "the configs")
    assert ["admin_listener", "3", "config", "file", sh.cluster.brokers[3].admin] in rows(sh("flotilla cluster config"))


def test_27_bench(sh):
    assert "messages/s" in sh("flotilla bench -n 100 -p 1")


def test_28_profiles_and_one_address(sh, make_cluster):
    other = Shell(make_cluster(size=1, tls=False).start())
    there = sh.cluster.brokers[2]
    other(f"flotilla profile set far -b {there.kafka}; flotilla profile use far")
    path = other.directory / "flotilla/profiles.json"
    path.write_bytes(b"\xef\xbb\xbf" + path.read_bytes().replace(b"\n", b"\r\n"))
    assert other("flotilla topic list") == ""
    for start in ("flotilla -P far", "FLOTILLA_PROFILE=far flotilla", "FLOTILLA_BROKERS= flotilla",
                  "FLOTILLA_USER=stranger flotilla -P far", f"FLOTILLA_BROKERS= flotilla --admin {there.admin}"):
        assert other(f"{start} topic list -q ten") == "ten\n"
    assert len(other.json("flotilla -P far raft status -g 1")["groups"][0]["replicas"]) == 3
    assert "hunter2" not in other.refusal("flotilla profile set far --password-file hunter2", 2) + path.read_text()
    other("flotilla profile set far --user ann")
    assert other(f"FLOTILLA_PROFILE=far flotilla -b {other.cluster.bootstrap} topic list") == ""
    assert other("flotilla profile list -q; flotilla profile delete far") == "far\ndeleted profile far\n"
    assert "no profile 'far'" in other.refusal("flotilla -P far topic list", 2)


def test_28_another_cluster_at_the_told_admin_address_is_refused(sh, make_cluster):
    """As with a container whose admin port is not mapped, while the host runs a cluster of its own."""
    class Tunnel(socketserver.StreamRequestHandler):
        def handle(self):
            with socket.create_connection(("127.0.0.1", inside.kafka_port)) as far, far.makefile("rb") as answers:
                while size := self.rfile.read(4):
                    far.sendall(size + self.rfile.read(int.from_bytes(size, "big")))
                    size = answers.read(4)
                    answer = answers.read(int.from_bytes(size, "big"))
                    self.wfile.write(size + answer.replace(inside.admin.encode(), sh.cluster.brokers[1].admin.encode()))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel) as server:
        address = f"127.0.0.1:{server.server_address[1]}"
        inside = make_cluster(size=1, tls=False, kafka_advertised=address).start().brokers[1]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            assert "another broker answers" in sh.refusal(f"flotilla cluster health -b {address}")
        finally:
            server.shutdown()


def test_28_only_a_default_admin_address_goes_with_the_default_brokers(sh):
    """The tool runs without a network, so it reaches no cluster of the developer."""
    if sh.run("unshare -rn true").returncode != 0:
        pytest.skip("no network namespaces")
    line = "FLOTILLA_BROKERS= unshare -rn flotilla topic list --timeout-ms 100 --tls --admin"
    assert "127.0.0.1:909" in sh.refusal(f"{line} http://localhost:9644")
    assert "add --brokers" in sh.refusal(f"{line} http://localhost:19644")


def test_28_the_default_admin_ports_speak_for_a_broker_that_is_down(sh):
    """A server in a network of its own stands for a broker whose cluster has one more."""
    if sh.run("unshare -rn true").returncode != 0:
        pytest.skip("no network namespaces")
    (sh.directory / "v1").mkdir()
    (sh.directory / "v1/cluster").write_text(json.dumps({"brokers": [{"kafka": "127.0.0.1:9093"}]}))
    (sh.directory / "ask.py").write_text("""
import http.server, subprocess, threading
server = http.server.HTTPServer(("127.0.0.1", 9644), http.server.SimpleHTTPRequestHandler)
threading.Thread(target=server.serve_forever, daemon=True).start()
for words in ("-b localhost:9093", "-b localhost:19093", "-b localhost:9093 --admin-token-file ask.py"):
    print(subprocess.run(f"flotilla cluster status {words} >&2", shell=True).returncode)
""")
    assert sh(f"unshare -rn sh -c 'ip link set lo up; {sys.executable} -S ask.py'").split() == ["0", "1", "1"]


def test_29_completion(sh):
    assert sh("""set +e; source <(flotilla completion bash); read -a spec < <(complete -p flotilla)
                 COMP_LINE='flotilla topic tr' COMP_POINT=17 COMP_WORDS=(flotilla topic tr) COMP_CWORD=2
                 ${spec[-2]} flotilla tr topic; echo ${COMPREPLY[@]}""") == "trim\n"


def test_30_watch(sh):
    with sh.background("flotilla topic list -w") as (_, output):
        wait_for(lambda: "ten" in output(), "the first list")
        sh("flotilla topic create watched")
        assert "ten" in sh("flotilla top -n 1")
        wait_for(lambda: "watched" in output(), "a later list")


def test_31_back_up_and_restore(sh):
    sh("flotilla consume ten -e -o json > ten.jsonl")
    assert "flotilla topic create again -p 2" in sh.refusal("flotilla produce again -i json < ten.jsonl")
    sh("flotilla topic create again -p 2; flotilla produce again -i json < ten.jsonl")
    assert sh("flotilla consume again -l99 -F '%p %o %T %v'") == sh("flotilla consume ten -l99 -F '%p %o %T %v'")


def test_32_bundle(sh):
    sh("flotilla topic create private; flotilla produce private -v confidential; flotilla cluster bundle")
    text = (sh.directory / "flotilla-bundle.json").read_text()
    bundle = json.loads(text)
    assert [set(pages) for pages in bundle["brokers"]] == [{"cluster", "raft", "metrics", "health"}] * 3
    assert "private" in [topic["topic"] for topic in bundle["topics"]]
    assert bundle["configs"][0]["configs"]["peer_tls_key"] == "(left out)"
    assert "confidential" not in text
    assert "exists already" in sh.refusal("flotilla cluster bundle")


@pytest.mark.parametrize(("words", "status", "message"), [
    ("group describe nosuch", 1, "nosuch: there is no such group"),
    ("group describe a b --csv", 2, "takes one group"),
    ("group delete nosuch", 1, "nosuch: there is no such group"),
    ("consume tne", 1, "tne: there is no such topic; did you mean 'ten'?"),
    ("topic delete nosuch", 1, "no such topic"),
    ("produce ten -p 7 -v x", 1, "no such partition"),
    ("topic consume ten", 2, "did you mean 'consume'?"),
    ("consume ten --bootstrap-server a:1", 2, "did you mean '--brokers'?"),
    ("consume ten -g g --key k", 2, "--group does not go with --key"),
    ("topic crate a", 2, "did you mean 'topic create'?"),
    ("consume ten --sinse=1h", 2, "did you mean '--since'?"),
    ("consume ten --since 01/02/2026", 2, "is not a time"),
    ("consume ten -F %x", 2, "'%x' has no meaning"),
    ("consume ten -f -e", 2, "--follow does not go with --exit"),
    ("consume -r '('", 2, "no regular expression")])
def test_33_36_statuses_and_errors(sh, words, status, message):
    assert message in sh.refusal(f"flotilla {words}", status)


def test_34_help(sh):
    commands = re.findall(r"^  ([a-z]+(?: [a-z-]+)?)  ", sh("flotilla --help"), re.M)
    assert len(commands) > 40
    for command in commands:
        assert "Examples:" in sh(f"flotilla help {command}"), command
    assert re.search(r"-p, --partitions N +number of partitions", sh("flotilla topic create -h"))
    assert sh("flotilla topic ls -q ten") == "ten\n"


def test_35_colours_and_columns(sh):
    sh("flotilla group seek 日本語 -t ten --to 0; flotilla group seek sixsix -t ten --to 0")
    assert "\x1b[1mGROUP" in sh.terminal("flotilla group list")
    plain = sh.terminal("NO_COLOR=1 flotilla group list")
    assert "\x1b" not in plain
    assert len({len(line) for line in plain.replace("日本語", "123456").splitlines()}) == 1


def test_an_option_becomes_no_topic_when_the_name_is_missing(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    for words in (["produce", "-zlz4", "-v", "order"], ["topic", "create", "-Pprod"]):
        done = cluster.tool(*words, check=False)
        assert done.returncode == 2
    assert cluster.tool("topic", "list", "-q").stdout == ""
    cluster.tool("topic", "create", "--", "-zlz4")
    cluster.tool("produce", "-v", "order", "--", "-zlz4")
    assert cluster.tool("consume", "--exit", "--", "-zlz4").stdout == "order\n"


def test_every_broker_names_its_apis(shared_cluster):
    brokers = json.loads(shared_cluster.tool("cluster", "apis", "-o", "json").stdout)["brokers"]
    assert [broker["id"] for broker in brokers] == list(shared_cluster.brokers)
    assert all((18, "api_versions") in [(api["key"], api["name"]) for api in broker["apis"]] for broker in brokers)
    assert "  api 18  versions 0 to " in shared_cluster.tool("cluster", "apis").stdout
