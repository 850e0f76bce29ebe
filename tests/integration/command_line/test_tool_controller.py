"""flotilla topic create and delete, which send one request to the controller."""
import signal

import pytest

LONG = "x" * 40000


@pytest.mark.parametrize("line", [
    "topic create {}", "topic delete {}", "topic create a -c retention.ms={}", "topic configure {} retention.ms=1",
    "topic configure a retention.ms={}", "group describe {}", "group delete {}", "transaction describe {}"])
def test_a_string_that_the_protocol_cannot_carry_is_refused(shared_cluster, line):
    result = shared_cluster.tool(*line.format(LONG).split(), check=False)
    assert result.returncode == 1 and "is longer than the 32767 bytes" in result.stderr


def test_each_topic_gets_its_own_result_in_the_order_of_the_names(shared_cluster, topic_name):
    names = [f"{topic_name}-{letter}" for letter in "cab"]
    result = shared_cluster.tool("topic", "create", names[0], "no/name", *names[1:], check=False)
    assert result.returncode == 1 and result.stderr.startswith("flotilla: no/name: ")
    assert result.stdout.splitlines() == [f"created {name}" for name in names]


def test_the_request_waits_for_the_successor_of_a_controller_that_hangs_or_has_ended(make_cluster):
    cluster = make_cluster(tls=False).start()
    frozen = cluster.controller()
    frozen.pause()
    assert cluster.tool("topic", "create", "kept", "-r", 1).stdout == "created kept\n"
    frozen.process.send_signal(signal.SIGCONT)
    cluster.wait_until_ready()
    cluster.controller().kill()
    assert cluster.tool("topic", "delete", "kept").stdout == "deleted kept\n"
