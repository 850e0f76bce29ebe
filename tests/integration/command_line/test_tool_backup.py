"""A backup in JSON loses nothing, as another client judges, and no incomplete one ends with status 0."""
import contextlib
import itertools
import json
import signal

import pytest
from confluent_kafka import Producer
from kafka import KafkaConsumer, KafkaProducer, TopicPartition

from cluster import PATIENCE_SECONDS, Cluster, wait_for
from shell import Shell

RECORD = '{"partition":0,"offset":0,"key":null,"value":"a"}'
BYTES = [None, b"", b"\0", "käse\r\n\u2028".encode(), bytes(range(256)), b"(not UTF-8)", b"\xed\xa0\x80", b"\x1b[2J\xc2\x9b"]


@pytest.fixture(scope="module")
def sh(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("backup"), size=1, tls=False, compaction_check_ms=100)
    try:
        yield Shell(cluster.start())
    finally:
        cluster.end()


def read(sh, topic, partitions, count):
    with contextlib.closing(KafkaConsumer(bootstrap_servers=sh.cluster.bootstrap, auto_offset_reset="earliest",
                                          api_version=(2, 1), consumer_timeout_ms=PATIENCE_SECONDS * 1000)) as consumer:
        consumer.assign([TopicPartition(topic, number) for number in range(partitions)])
        return {(each.partition, each.offset): (each.timestamp, each.key, each.value, each.headers)
                for each in itertools.islice(consumer, count)}


def test_every_part_of_a_record_comes_back(sh):
    sh("flotilla topic create source copy -p 3 -c retention.ms=-1")
    producer = Producer({"bootstrap.servers": sh.cluster.bootstrap})
    wanted = {}
    for number, (key, value) in enumerate(itertools.product(BYTES, BYTES)):
        headers = [("a", value), ("", key), ("a", None), ("ü\x1b", b"")][:number % 5]
        timestamp = 1700000000000 - number if number != 7 else -1
        producer.produce("source", value, key, number % 3, timestamp=timestamp, headers=headers)
        wanted[number % 3, number // 3] = (timestamp, key, value, headers)
    assert producer.flush(PATIENCE_SECONDS) == 0
    sh("flotilla consume source -e -o json | flotilla produce copy -i json")
    assert read(sh, "copy", 3, len(wanted)) == wanted
    for words in ("-v", "-o json", "-F %k%v%h"):
        shown = sh.terminal(f"flotilla consume copy -e {words}")
        assert "[2J" in shown
        assert not set(shown) & set("\x1b\x9b\0\x07\x7f")


def test_a_backup_survives_an_editor_and_returns_to_its_topics(sh):
    sh("flotilla topic create a b; flotilla produce a -v 1; flotilla produce b -v 2")
    saved = "\ufeff\r\n" + sh("flotilla consume a,b -e -o json").replace("\n", " \r\n\r\n").rstrip()
    sh("flotilla produce -i json", saved)
    assert sh("flotilla consume a -e; flotilla consume b -e") == "1\n1\n2\n2\n"
    sh("flotilla produce a -i json", saved)
    assert sorted(sh("flotilla consume a -l2").split()) == ["1", "2"]


def test_other_lines_stay_values_with_json_output(sh):
    lines = '\n{"key":"a","value":"b"}\nplain\n'
    assert json.loads(sh("flotilla produce plain -o json", lines)) == {"topic": "plain", "acknowledged": 3, "failed": 0}
    assert "--input json restores it" in sh.run(f"echo '{RECORD}' | flotilla produce plain -o json").stderr
    assert sh("flotilla consume plain -e") == f"{lines}{RECORD}\n"


@pytest.mark.parametrize(("content", "message"), [
    (f"{RECORD}\n{RECORD[:-2]}".encode(), ":2: each record"),
    (RECORD[:20].encode(), ":1: each record"),
    (RECORD.encode("utf-16"), "UTF-16"),
    (f'{RECORD}\n{{"partition":4,"value":""}}'.encode(), "--total 5"),
    (f"[{RECORD},\n".encode(), "cut off")], ids=range(5))
def test_a_damaged_file_restores_nothing(sh, topic_name, content, message):
    (sh.directory / "damaged").write_bytes(content)
    sh(f"flotilla topic create {topic_name}")
    assert message in sh.refusal(f"flotilla produce {topic_name} -i json < damaged")
    assert sh(f"flotilla consume {topic_name} -e") == ""
    assert message in sh.refusal(f"cat damaged | flotilla produce {topic_name} -i json")


def test_a_refused_record_fails_the_restore(sh):
    sh("flotilla topic create small -c max.message.bytes=10")
    assert "max.message.bytes" in sh.refusal(f"echo '{RECORD}' | flotilla produce small -i json")


def test_the_timestamp_0_and_zero_bytes_in_keys_of_headers_come_back(sh):
    """librdkafka carries neither."""
    sh("flotilla topic create zero zero.copy -p 2 -c retention.ms=-1")
    headers = [[("a\0b", b"")], [("a", b"1"), ("a\0", b"2")], [], [("k", b"v")] * 150 + [("\0", b"")]]
    with contextlib.closing(KafkaProducer(bootstrap_servers=sh.cluster.bootstrap, api_version=(2, 1), linger_ms=1000,
                                          compression_type="gzip")) as producer:
        for number in range(16):
            producer.send("zero", b"%d" % number, None, headers[number % 4], number // 9, 0 if number % 3 else 5)
        producer.flush(PATIENCE_SECONDS)
    sh("flotilla consume zero -e -o json | flotilla produce zero.copy -i json")
    records = read(sh, "zero", 2, 16)
    assert {record[0] for record in records.values()} == {0, 5}
    assert read(sh, "zero.copy", 2, 16) == records
    assert "no such topic" in sh.refusal("""echo '{"value":"","timestamp":0}' | flotilla produce zero.none -i json""")


def test_a_backup_that_was_indented_or_made_an_array_is_restored(sh):
    record = {"key": "k", "value": "]}", "topic": "t", "timestamp": -1, "headers": []}
    sh("flotilla topic create shapes")
    for text in (2 * json.dumps(record, indent=2), json.dumps([record, record], indent=2), json.dumps([record])):
        sh("flotilla produce shapes -i json", text)
    sh("flotilla produce shapes -i json", '{"value": {"price": 1.10,\n "tags": ["a b"]}}')
    assert sh("flotilla consume shapes -e") == 5 * "]}\n" + '{"price":1.10,"tags":["a b"]}\n'


def test_a_restore_warns_of_retention_and_of_lost_bytes(sh):
    def warnings(topic, record, source="< old"):
        (sh.directory / "old").write_text(json.dumps(record))
        result = sh.run(f"{source} flotilla produce {topic} -i json")
        assert result.returncode == 0
        return result.stderr

    old = {"value": "v", "timestamp": 1000}
    sh("flotilla topic create expiring; flotilla topic create lasting -c retention.ms=-1")
    assert warnings("expiring", old).count("topic configure expiring retention.ms=-1") == 1
    assert "retention.ms" in warnings("made.by.the.restore", old, "cat old |")
    assert warnings("lasting", old | {"key": "(not UTF-8)"}) == "1 message acknowledged\n"
    assert "has lost" in warnings("lasting", {"value": "(not UTF-8)"})


def test_a_record_that_fits_only_when_compressed_gets_a_hint(sh):
    sh("flotilla topic create tight -c max.message.bytes=2000")
    (sh.directory / "large").write_text(json.dumps({"value": 50000 * "a"}))
    assert "max.message.bytes; it may fit with -z gzip" in sh.refusal("flotilla produce tight -i json < large")
    sh("flotilla produce tight -i json -z gzip < large")


def test_the_last_records_are_found_across_the_gaps_of_compaction(sh):
    sh("flotilla topic create gaps -c cleanup.policy=compact,segment.ms=1,min.cleanable.dirty.ratio=0")
    sh("(echo first:first; seq -f same:%g 500) | flotilla produce gaps -K :")
    wait_for(lambda: len(sh("flotilla produce gaps -k same -v x; flotilla consume gaps -e").split()) < 20, "compaction")
    assert sh("flotilla consume gaps --last 20").startswith("first\n")


def test_a_backup_ends_where_the_topic_ended_or_fails(make_cluster):
    """The topic is larger than the tool's queue, and the tool waits at a full pipe while the event happens."""
    def outcome(event, words=""):
        with sh.start(f"flotilla consume long -e {words}") as reader:
            try:
                reader.stdout.peek(1)
                event(reader)
                count = reader.stdout.read().count(b"\n")
                return reader.wait(PATIENCE_SECONDS), count == 400000, b"not complete" in reader.stderr.read()
            finally:
                reader.kill()

    sh = Shell(make_cluster(size=1, tls=False).start())
    fill = "seq 400000 | flotilla produce long -p 0"
    sh(f"flotilla topic create long -p 2; {fill}")
    assert outcome(lambda _: sh("for p in 0 1 1; do flotilla produce long -p $p -v late; done")) == (0, True, False)
    assert outcome(lambda reader: reader.send_signal(signal.SIGTERM)) == (1, False, True)
    assert outcome(lambda _: sh("flotilla topic trim long --before end")) == (1, False, True)
    sh(fill)
    assert outcome(lambda _: sh.cluster.brokers[1].kill(), "--timeout-ms 3000") == (1, False, True)


def test_a_backup_that_is_sent_as_lines_gets_a_warning(sh):
    sh("flotilla topic create wrapped")
    assert "--input json" in sh.run("flotilla produce wrapped", RECORD).stderr
    assert "--input json" not in sh.run("flotilla produce wrapped -i lines", RECORD).stderr
    assert sh("flotilla consume wrapped -e").split() == [RECORD, RECORD]


def test_a_reader_that_a_deletion_overtakes_goes_on_at_the_oldest_record(sh):
    sh("flotilla topic create overtaken; seq 400000 | flotilla produce overtaken")
    with sh.start(f"timeout {PATIENCE_SECONDS} flotilla consume overtaken") as reader:
        try:
            reader.stdout.peek(1)
            sh("flotilla topic trim overtaken --before -1")
            assert b"400000\n" in reader.stdout
        finally:
            reader.terminate()
    with sh.background("flotilla consume overtaken --offset 999999") as (_, output):
        assert wait_for(lambda: sh("flotilla produce overtaken -v new") or output(), "a new record").startswith("new")
