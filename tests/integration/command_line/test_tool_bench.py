"""`flotilla bench` sends what it reports, and leaves no topic behind."""
import json
import signal

from cluster import PATIENCE_SECONDS, wait_for


def topics(cluster):
    return [topic["name"] for topic in json.loads(cluster.tool("topic", "list", "-o", "json").stdout)["topics"]]


def test_bench_sends_what_it_reports(make_cluster):
    cluster = make_cluster(size=1).start()
    result = json.loads(cluster.tool("bench", "-n", 3000, "-s", "1kB", "-p", 2, "--keep", "-o", "json").stdout)
    values = cluster.tool("consume", result["topic"], "--exit").stdout.splitlines()
    assert len(values) >= 3000 + result["latency"]["messages"]
    assert {len(value) for value in values} == {1000}
    for rate in (result["produce"], result["consume"]):
        assert rate["bytes_per_second"] // 1000 == rate["messages_per_second"] > 0
    assert 0 < result["latency"]["p50_ms"] <= result["latency"]["p99_ms"]


def test_bench_deletes_its_topic_when_it_ends_or_is_interrupted(make_cluster):
    cluster = make_cluster(size=1).start()
    assert "messages/s" in cluster.tool("bench", "-n", 10).stdout
    wait_for(lambda: topics(cluster) == [], "the end of the first topic")
    bench = cluster.start_tool("bench", "-n", 10**12, "-s", 1)
    try:
        wait_for(lambda: topics(cluster), "the second topic")
        bench.send_signal(signal.SIGINT)
        assert bench.wait(PATIENCE_SECONDS) == 1
    finally:
        bench.kill()
    wait_for(lambda: topics(cluster) == [], "the end of the second topic")
    refused = cluster.tool("bench", "-r", 9, check=False)
    assert (refused.returncode, refused.stdout) == (1, "")
