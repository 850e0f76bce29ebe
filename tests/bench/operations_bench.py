#!/usr/bin/env python3
"""Measures real brokers during restarts, faults and growth, and Apache Kafka under the same faults.

    FLOTILLA_BUILD=build tests/bench/operations_bench.py [ROW ...] [--systems flotilla kafka kafka-flush]

Kafka's Java producer, with its defaults, sends 20 records a second to each of 12 partitions with three replicas. The pause is the
longest time that any record waits for its acknowledgement. Kafka has min.insync.replicas=2, default timeouts and heaps of 512 MB.
The run needs Java, Maven, mount namespaces and 7 GB on the memory disk.

The status is 1 if Flotilla misses a target, or if a row fails one of its checks.
"""
import argparse
import pathlib
import signal
import sys
import traceback

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / folder) for folder in ("bench/operations", "integration", "compare", "archive", "comparative_bench")]

import fault_rows  # noqa: E402
import machine  # noqa: E402
import scale_rows  # noqa: E402
from fleets import Fleet, Flotilla, FlushingKafka, Kafka, Setup  # noqa: E402

SYSTEMS = {"flotilla": Flotilla, "kafka": Kafka, "kafka-flush": FlushingKafka}
FAULT_ROWS = {row.__name__: row for row in (fault_rows.rolling_restart, fault_rows.full_disk, fault_rows.sudden_full_disk,
                                            fault_rows.lost_rack, fault_rows.slow_leader)}
SCALE_ROWS = {row.__name__: row for row in (scale_rows.growth, scale_rows.busiest_shard, scale_rows.catch_up_memory, scale_rows.idle)}
ROWS = [*FAULT_ROWS, *SCALE_ROWS]


def run(row: str, system: type[Fleet], options: argparse.Namespace) -> bool:
    """Prints the figures of a row. Returns false after a failed check or a missed target."""
    setup = Setup(options.place.resolve(), options.jars and options.jars.resolve(), options.logs and options.logs / row,
                  options.strike_controller)
    is_good = True
    try:
        for figure in FAULT_ROWS[row](setup, system) if row in FAULT_ROWS else SCALE_ROWS[row](setup):
            print(figure.line(system.name, is_judged=system is Flotilla), flush=True)
            is_good &= system is not Flotilla or figure.value <= figure.target
    except Exception:  # the other rows are still of use
        print(f"{row} FAILS on {system.name}:\n{traceback.format_exc()}", flush=True)
        return False
    return is_good


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("rows", nargs="*", metavar="ROW", default=ROWS, help=f"{', '.join(ROWS)}; default: all")
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    parser.add_argument("--in", dest="place", type=pathlib.Path, default=machine.MEMORY_DISK, help="directory for 7 GB of data")
    parser.add_argument("--jars", type=pathlib.Path, help="directory with Kafka's jars; default: fetch them with Maven")
    parser.add_argument("--logs", type=pathlib.Path, help="directory in which to keep the logs of brokers and producer")
    parser.add_argument("--strike-controller", action="store_true", help="gives the slow or full disk to the controller leader")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no such row: {', '.join(sorted(unknown))}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # ends the brokers too
    print(machine.description(), flush=True)
    results = [run(row, SYSTEMS[name], options) for name in options.systems for row in options.rows
               if row in FAULT_ROWS or name == "flotilla"]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
