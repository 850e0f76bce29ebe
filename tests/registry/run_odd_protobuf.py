"""Gives the cases of odd_protobuf.py to schema_probe, which may refuse any of them.

A fault is a crash, a report of a sanitizer, a failed check inside libprotobuf, too much processor time or memory, a record that
becomes no JSON, or a printed schema that does not print the same.
"""
import argparse
import collections
import json
import os
import subprocess
import sys
import tempfile

from odd_protobuf import Case

SEEDS_AT_ONCE = 25
PROCESSOR_SECONDS_MAX = 20
SECONDS_MAX = 120  # ends a deadlock
MEMORY_MIB_MAX = 400


class Fault(Exception):
    pass


def ask(probe, requests):
    environment = {**os.environ, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=32"}
    with tempfile.TemporaryFile("w+") as lines:
        lines.writelines(json.dumps(request) + "\n" for request in requests)
        lines.seek(0)
        with subprocess.Popen(["timeout", str(SECONDS_MAX), "prlimit", f"--cpu={PROCESSOR_SECONDS_MAX}", probe],
                              stdin=lines, stdout=subprocess.PIPE, env=environment) as process:
            output = process.stdout.read().decode()
            _, status, usage = os.wait4(process.pid, 0)
    if status != 0 or usage.ru_maxrss >> 10 > MEMORY_MIB_MAX:
        raise Fault(f"exit status {os.waitstatus_to_exitcode(status)} with {usage.ru_maxrss >> 10} MiB")
    _, failed_check, words = output.partition("libprotobuf refuses")
    if failed_check:
        raise Fault(failed_check + words[:200].splitlines()[0])
    return [json.loads(line) for line in output.splitlines()]


def check(probe, seeds):
    """Returns how often each key occurs in the responses."""
    cases = [Case(seed) for seed in seeds]
    responses = ask(probe, [case.request() for case in cases])
    accepted = [(case, response) for case, response in zip(cases, responses, strict=True) if "plain" in response]
    again = ask(probe, [{**case.request(), "schema": first[form]} for case, first in accepted for form in ("plain", "serialized")])
    wanted = [(form, first[form]) for _, first in accepted for form in ("plain", "serialized")]
    if any(response.get(form) != text for response, (form, text) in zip(again, wanted, strict=True)):
        raise Fault("a printed form does not print the same")
    responses += again + ask(probe, [case.descriptor_request(first["serialized"]) for case, first in accepted for _ in range(4)])
    for response in responses:
        try:
            json.loads(response.get("json", "0"))
        except ValueError as error:
            raise Fault(f"a record becomes no JSON: {response['json'][:200]}") from error
    return collections.Counter(key for response in responses for key in response)


def search(probe, seeds):
    """Like check(), but prints and counts the seeds that have a fault."""
    try:
        return check(probe, seeds)
    except Fault as fault:
        counts = sum((search(probe, [seed]) for seed in seeds if len(seeds) > 1), collections.Counter())
        if not counts["faults"]:
            print(f"--seed {seeds[0]} --seeds {len(seeds)}: {fault}", flush=True)
            counts["faults"] = 1
        return counts


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("probe", help="the path of schema_probe")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=300, help="the number of seeds")
    options = parser.parse_args()
    seeds = range(options.seed, options.seed + options.seeds)
    counts = collections.Counter()
    for start in range(0, len(seeds), SEEDS_AT_ONCE):
        counts += search(options.probe, seeds[start:start + SEEDS_AT_ONCE])
    print(", ".join(f"{key} {count}" for key, count in sorted(counts.items())))
    if len(seeds) >= 100 and min(counts["json"], counts["payload"]) < len(seeds) / 4:
        sys.exit("too few cases get as far as a record")
    sys.exit(counts["faults"] > 0)


if __name__ == "__main__":
    main()
