"""Brings a broker's WAL files to their size before a lasting load is measured. They shrink during the turns of other systems,
and the zeros of their growth are no part of a lasting load."""
from collections.abc import Callable

STEP_SECONDS = 2
STEPS_MAX = 12  # longer than two WAL generations
GROWN_FACTOR = 1.02  # files that grow less in a step have their size


def run(load: Callable[[int], object], wal_file_bytes: Callable[[], int]) -> None:
    """Repeats the load, which takes its seconds, until the files stop growing."""
    for _ in range(STEPS_MAX):
        before = wal_file_bytes()
        load(STEP_SECONDS)
        if wal_file_bytes() <= GROWN_FACTOR * before:
            return
