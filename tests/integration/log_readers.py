"""All that reads the records of a topic. Each reader takes a Log (log_shapes.py) and an empty second cluster, and compares
what it gets with the log's model. See test_readers.py."""
import contextlib
import itertools
import json
import re
import time
import zlib

from cluster import PATIENCE_SECONDS, wait_for
from log_shapes import EARLIEST, EARLIEST_LOCAL, HEADERS, KEPT, STEP_MS, delete_topic, gigabytes_batch, list_offset, time_of
from share_consumer import ACCEPT, GAP, REJECT, Queue, create_topic, ranges
from transactional import Brokers, decode, first_error, succeed, visible

CHECKSUM_AT = 17  # in a batch; a broker writes only the fields before it
SHOWN_BYTES = 64  # of a value in the console
READERS = {}
COMMANDS = set()  # of the tool, which the readers run


def reader(*commands):
    def add(function):
        READERS[function.__name__] = function
        COMMANDS.update(commands)
        return function
    return add


def brief(records):
    """Returns offset, key and value of each record, in a form that a failure can print."""
    return [(offset, key, value[:20], len(value), zlib.crc32(value)) for offset, key, value, *_ in records]


def expect(records, model):
    got, wanted = brief(records), brief(model)
    assert got == wanted


def renumbered(model, first=0):
    return [each._replace(offset=offset) for offset, each in enumerate(model, first)]


def since_middle(log):
    return [each for each in log.committed() if each.offset >= log.offset_at(log.middle_ms())]


@contextlib.contextmanager
def deleting(cluster, topic):
    try:
        yield topic
    finally:
        delete_topic(Brokers.of(cluster), topic)


# ---- Fetch and ListOffsets ----

def responses(brokers, topic, offset, committed, max_bytes=1 << 20):
    """Yields the responses up to the end. A response is empty while the broker downloads."""
    def with_records():
        fetched = brokers.fetch(topic, 0, offset, committed, max_bytes)
        succeed(fetched["error_code"])
        return fetched["records"] and fetched
    end = brokers.end_offset(topic, committed=committed)
    while offset < end:
        fetched = wait_for(with_records, f"records from offset {offset} on")
        yield fetched
        offset = list(decode(fetched["records"]))[-1].last_offset + 1


def records_of(brokers, topic, offset=0, committed=True, **options):
    return [record for fetched in responses(brokers, topic, offset, committed, **options)
            for record in visible(fetched) if record.offset >= offset]


@reader()
def fetch_committed(log, _):
    expect(records_of(log.brokers, log.name, log.start, max_bytes=1), log.committed())
    expect(records_of(log.brokers, log.name, log.offset_at(log.middle_ms())), since_middle(log))


@reader()
def fetch_uncommitted(log, _):
    expect(records_of(log.brokers, log.name, log.start, committed=False), log.uncommitted())
    for fetched in responses(log.brokers, log.name, log.start, committed=False):
        counts = [len(each.records) for each in decode(fetched["records"])]
        assert (0, 0) not in itertools.pairwise(counts), "two empty batches in a row, at which kafka-go panics"


@reader()
def search_by_time(log, _):
    times = [time_of(offset) for offset in (*range(min(log.end, 25)), log.end // 2, log.end - 1, log.end)]
    offsets = [log.offset_at(each) for each in times]
    assert [list_offset(log.brokers, log.name, each) for each in times] == offsets
    assert list_offset(log.brokers, log.name, times[-2], committed=True) == (offsets[-2] if offsets[-2] < log.stable else -1)


# ---- Queues and delay ----

def queue_of(log, **configs):
    queue = Queue.existing(log.brokers, log.name)
    queue.configure(**{"share_auto_offset_reset": "earliest", "share_isolation_level": "read_committed", **configs})
    return queue


def work(queue, model, outcome=ACCEPT):
    """Takes the jobs of the model, and then finds no other."""
    worker, jobs = queue.worker(), []

    def take():
        for partition in worker.fetch(max_wait_ms=20):
            assert first_error(partition) in {0, *queue.brokers.retriable}
            records = [record for each in decode(partition["records"] or b"") if not each.marker for record in each.records]
            for first, last, _ in ranges([partition]):
                held = {each.offset: each for each in records if first <= each.offset <= last}
                jobs.extend(held.values())
                succeed(worker.acknowledge((first, last, [outcome if each in held else GAP for each in range(first, last + 1)])))
        return jobs and jobs[-1].offset >= model[-1].offset

    with worker.client:
        wait_for(take, "the last job")
        take()
    expect(jobs, model)


@reader()
def share_fetch(log, _):
    work(queue_of(log, share_isolation_level="read_uncommitted"), log.uncommitted())


@reader()
def share_fetch_by_duration(log, _):
    seconds = int(time.time()) - log.middle_ms() // 1000
    work(queue_of(log, share_auto_offset_reset=f"by_duration:PT{seconds}S"), since_middle(log))


def wait_for_count(log, topic, count, passes=1):
    """Waits for a reader that unpacks the log this many times."""
    wait_for(lambda: log.brokers.end_offset(topic) >= count, f"{count} records in {topic}", passes * PATIENCE_SECONDS)


@contextlib.contextmanager
def dead_letter_queue(log, copies):
    """Yields a queue and its dead-letter topic."""
    with deleting(log.cluster, f"dlq.{log.name}") as letters:
        create_topic(log.brokers, letters, configs=KEPT | {"errors.deadletterqueue.group.enable": "true"})
        queue = queue_of(log, errors_deadletterqueue_topic_name=letters, errors_deadletterqueue_copy_record_enable=copies)
        log.cluster.tool("queue", "reset", log.name, "--topic", log.name, "--to", "beginning")  # as a member's subscription would
        yield queue, letters


@contextlib.contextmanager
def all_rejected(log, copies):
    """Yields the topic with the dead letters of all committed records."""
    with dead_letter_queue(log, copies) as (queue, letters):
        work(queue, log.committed(), REJECT)
        wait_for_count(log, letters, len(log.committed()))
        yield letters


@reader()
def dead_letters(log, _):
    with all_rejected(log, copies="true") as letters:
        expect(records_of(log.brokers, letters), renumbered(log.committed()))


@reader("queue redrive")
def queue_redrive(log, _):
    log.make_writable()
    with all_rejected(log, copies="false"):
        # Otherwise a restarted broker could repeat the last letters, and so fill its cache again.
        log.cluster.tool("queue", "reset", log.name, "--topic", log.name, "--to", "end")
        log.empty_cache()
        log.cluster.tool("queue", "redrive", log.name)
    expect(records_of(log.brokers, log.name, log.end, committed=False), renumbered(log.committed(), log.end))


@reader("queue peek")
def queue_peek(log, _):
    log.cluster.tool("queue", "reset", log.name, "--topic", log.name, "--to", "beginning")
    for level, wanted in (("read_committed", log.committed()), ("read_uncommitted", log.uncommitted())):
        log.cluster.tool("queue", "configure", log.name, f"share.isolation.level={level}")
        lines = log.cluster.tool("queue", "peek", log.name, "--count", log.end, "--output", "json").stdout.splitlines()
        expect([(each["offset"], each["key"].encode(), each["value"].encode()) for each in map(json.loads, lines)], wanted)


@reader("queue reset")
def queue_reset(log, _):
    queue = queue_of(log)
    log.cluster.tool("queue", "reset", log.name, "--topic", log.name, "--to", f"@{log.middle_ms()}")
    work(queue, since_middle(log))


@reader()
def delay(log, _):
    with deleting(log.cluster, f"{log.name}.due") as target:
        create_topic(log.brokers, target, configs=KEPT)
        result = log.cluster.tool("topic", "configure", log.name, f"delay.target={target}", "cleanup.policy=delete", check=False)
        if not log.is_mirror or log.is_archived:  # only a mirror topic follows a source that became a delay topic later
            assert result.returncode == 1 and "delay.target" in result.stderr
            return
        log.make_writable()
        wait_for_count(log, target, len(log.committed()), passes=2)  # to schedule, and to forward
        expect(records_of(log.brokers, target), renumbered(log.committed()))


# ---- The console ----

def expect_pages(log, query, model):
    """Turns the pages as the browser does, from a query for the first one."""
    is_forward, shown = query != "", []

    def turn():
        nonlocal query, shown
        page = log.cluster.brokers[1].status(f"/v1/records?topic={log.name}&bytes={SHOWN_BYTES}&limit={len(model) // 2 + 1}{query}",
                                             PATIENCE_SECONDS)
        (place,) = page["partitions"]
        shown = shown + page["records"] if is_forward else page["records"] + shown
        query = f"&offset={place['to']}" if is_forward else f"&before={place['from']}"
        return place["to"] == log.end if is_forward else place["from"] == log.start

    wait_for(turn, "the last page")
    assert [(each["offset"], each["time_ms"], each["key"]["text"], each["value"]["text"], each["value"]["bytes"],
             each["transaction"] or "committed") for each in shown] == [
        (each.offset, each.time_ms, each.key.decode(), each.value[:SHOWN_BYTES].decode(), len(each.value),
         "held_back" if each.offset >= log.stable and each.state != "open" else each.state) for each in model]


@reader()
def console_forward(log, _):
    expect_pages(log, "&offset=0", log.uncommitted())
    first = log.offset_at(log.middle_ms())
    expect_pages(log, f"&time_ms={log.middle_ms()}", [each for each in log.uncommitted() if each.offset >= first])


@reader()
def console_backward(log, _):
    expect_pages(log, "", log.uncommitted())


# ---- Commands that print records, or find them by time ----

def expect_printed(log, model, *options):
    lines = log.cluster.tool("consume", log.name, "--output", "json", *options).stdout.splitlines()
    messages = [json.loads(line) for line in lines]
    expect([(each["offset"], each["key"].encode(), each["value"].encode()) for each in messages], model)
    assert [(each["timestamp"], {header["key"]: header["value"] for header in each["headers"]}) for each in messages] == [
        (each.time_ms, HEADERS) for each in model]


@reader("consume")
def consume(log, _):
    """With --exit, the command would wait for the end of an open transaction."""
    expect_printed(log, log.committed(), *(("--count", len(log.committed())) if log.open_producer else ("--exit",)))


@reader("consume")
def consume_between_times(log, _):
    since_ms, until_ms = log.entries[1].time_ms, log.middle_ms() + STEP_MS
    offsets = range(log.offset_at(since_ms), log.offset_at(until_ms))
    expect_printed(log, [each for each in log.uncommitted() if each.offset in offsets],
                   "--uncommitted", "--since", f"@{since_ms}", "--until", f"@{until_ms}")


@reader("consume")
def consume_last(log, _):
    expect_printed(log, log.committed()[-6:], "--last", 6)


@reader("consume")
def consume_group(log, _):
    expect_printed(log, log.committed(), "--group", log.name, "--exit")


@reader("consume")
def consume_share(log, _):
    expect_printed(log, log.committed(), "--share", queue_of(log).name, "--exit")


@reader("group reset-offsets")
def group_reset(log, _):
    log.cluster.tool("group", "reset-offsets", log.name, "--topic", log.name, "--to", f"@{log.middle_ms()}")
    assert log.brokers.group_offset(log.name, log.name) == log.offset_at(log.middle_ms())


@reader("topic trim")
def topic_trim(log, _):
    log.make_writable()
    log.cluster.tool("topic", "trim", log.name, "--before", f"@{log.middle_ms()}")
    expect(records_of(log.brokers, log.name, list_offset(log.brokers, log.name, EARLIEST)), since_middle(log))


# ---- Copies ----

def expect_copy(log, other, committed):
    brokers = Brokers.of(other)
    start = list_offset(brokers, log.name, EARLIEST)
    expect(records_of(brokers, log.name, start), committed)
    expect(records_of(brokers, log.name, start, committed=False), log.uncommitted())


def back_up_and_restore(log, other):
    log.cluster.tool("backup", "create")
    log.cluster.tool("backup", "verify")
    other.tool("backup", "restore", "--from", log.cluster.extra["archive_url"], "--topic", log.name)


@reader("backup create", "backup verify", "backup restore")
def backup(log, other):
    """A restore aborts an open transaction, which frees the records behind it."""
    with deleting(other, log.name):
        back_up_and_restore(log, other)
        brokers = Brokers.of(other)
        wait_for(lambda: list_offset(brokers, log.name, -1, committed=True) == list_offset(brokers, log.name, -1), "the abort")
        expect_copy(log, other, [each for each in log.entries if each.state == "committed"])


@reader("archive verify")
def archive_verify(log, _other):
    local_start = list_offset(log.brokers, log.name, EARLIEST_LOCAL)
    counts = json.loads(log.cluster.tool("archive", "verify", log.name, "-o", "json").stdout)
    assert counts["records"] == sum(each.offset < local_start for each in log.uncommitted())


def run_mirror(log, other, command, *options, check=True):
    return other.tool("mirror", command, log.name, "--from", log.cluster.bootstrap, *options, check=check)


@reader("mirror run")
def mirror_run(log, other):
    """The second run reads the source to check that it still has the history of the copy."""
    with deleting(other, log.name):
        run_mirror(log, other, "run", "--exit")
        log.empty_cache()
        run_mirror(log, other, "run", "--exit")
        expect_copy(log, other, log.committed())


@reader("mirror verify")
def mirror_verify(log, other):
    with deleting(other, log.name):
        run_mirror(log, other, "run", "--exit")
        log.empty_cache()
        (row,) = json.loads(run_mirror(log, other, "verify", "--output", "json").stdout)
        assert (row["result"], row["records"], row["lag"]) == ("equal", len(log.uncommitted()), 0)


@reader("mirror promote")
def mirror_promote(log, other):
    with deleting(other, log.name):
        if log.open_producer:
            refused = run_mirror(log, other, "promote", "--wait", "1s", check=False)
            assert refused.returncode == 1 and "transaction" in refused.stderr
        else:
            run_mirror(log, other, "promote")
        expect_copy(log, other, log.committed())


# ---- Readers of the shape gigabytes(), whose batch the test cannot unpack ----

def expect_stored(brokers, log):
    fetched = brokers.fetch(log.name, offset=log.start)
    assert fetched["records"][CHECKSUM_AT:] == gigabytes_batch()[CHECKSUM_AT:]


def fetch_and_copies(log, other):
    expect_stored(log.brokers, log)
    with deleting(other, log.name):
        back_up_and_restore(log, other)
        expect_stored(Brokers.of(other), log)
    with deleting(other, log.name):
        run_mirror(log, other, "run", "--exit")
        expect_stored(Brokers.of(other), log)


def bounded_searches(log, _):
    assert list_offset(log.brokers, log.name, time_of(log.start)) == log.start
    (shown,) = log.cluster.brokers[1].status(f"/v1/records?topic={log.name}", PATIENCE_SECONDS)["records"]
    assert (shown["offset"], shown["error"]) == (log.start, "the batch unpacks to more than 64 MiB")


def queue_gauge(log, _):
    assert queue_of(log).worker().take() == [(log.start, log.start, 1)]
    broker = log.cluster.brokers[1]
    seconds = wait_for(lambda: re.findall(r"\nflotilla_share_oldest_record_age_seconds ([1-9]\S*)", broker.get("/metrics", PATIENCE_SECONDS)), "the gauge")[0]
    assert abs(time.time() - float(seconds) - time_of(log.start) / 1000) < STEP_MS / 2000


def last_dead_letter(log, _):
    with dead_letter_queue(log, copies="true") as (queue, letters):
        worker = queue.worker()
        assert worker.take() == [(log.start, log.start, 1)]
        worker.acknowledge((log.start, log.start, REJECT))  # may time out behind a stall; the letter proves its effect
        wait_for_count(log, letters, 1)
        expect(records_of(log.brokers, letters), renumbered(log.committed()))


READERS_OF_GIGABYTES = {each.__name__: each for each in (fetch_and_copies, bounded_searches, queue_gauge, last_dead_letter, delay)}
