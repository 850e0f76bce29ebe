"""The integration tests that cannot run under a sanitizer, each with its reason. .ci/full runs all others under each."""
import pytest
from cluster import SANITIZER

# FILE::FUNCTION -> sanitizers, reason
EXCLUSIONS = {
    "test_config_check.py::test_root_checks_as_the_owner_of_the_data":
        (["address"], "the leak check cannot trace a process that has changed its user"),
    "test_freed_memory.py::test_the_memory_of_deleted_groups_is_returned":
        (["address", "thread"], "the sanitizer replaces the allocator that the test measures"),
    "test_half_sent_requests.py::test_half_sent_requests_hold_no_more_than_their_bound":
        (["thread"], "the shadow memory multiplies the size that the test measures"),
    "test_released.py::test_stored_delay_topics_forward_what_waits_and_repeat_nothing":
        (["thread"], "libfaketime hides pthread_cond_timedwait from the sanitizer"),
    "test_sandbox.py::test_every_thread_is_filtered_unless_the_sandbox_is_off":
        (["address", "thread"], "the sanitizer needs the forbidden system calls, so the broker filters none"),
}
# Beside other tests, TSan makes the turns of these brokers last over a second.
ALONE_UNDER_TSAN = {
    "test_amplified_records.py::test_a_batch_that_no_follower_would_take_is_refused",
    "test_disk_faults.py::test_a_producer_that_sends_far_ahead_keeps_its_order",
    "test_released.py::test_every_kind_of_content_is_there",
    "test_restore_targets.py::test_a_tiered_topic_that_is_larger_than_the_disk_comes_back",
}
# When several of these clusters start at once, TSan makes their TLS handshakes outlast the timeout of the founding.
FIXTURES_ALONE_UNDER_TSAN = {"five"}


def pytest_itemcollected(item):
    name = f"{item.path.name}::{item.originalname}"
    if SANITIZER == "thread" and (name in ALONE_UNDER_TSAN or FIXTURES_ALONE_UNDER_TSAN.intersection(item.fixturenames)):
        item.add_marker(pytest.mark.alone)
    sanitizers, reason = EXCLUSIONS.get(name, ((), ""))
    if set(sanitizers) & set(SANITIZER.split(",")):
        item.add_marker(pytest.mark.skip(reason=reason))
