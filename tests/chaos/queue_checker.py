"""Searches the history of a queue for broken promises.

A job is "NAME KIND DUE_MS". Each event has "do", "client" and "time_ms", and these fields:

    stored     job                        after a broker has acknowledged it
    taken      job, attempt, accepts      before the worker acknowledges it
    accepted   job, attempt               after the answer to this acknowledgement
    error      text                       only counted

The run adds these events when the queue is at rest:

    topic, letters    jobs                the content of the queue's topic, and of its dead-letter topic
    counts            accepted, ...       of one partition, as DescribeShareGroupOffsets has them
"""
import collections
import itertools

SHOWN_MAX = 8  # findings of one rule


class History:
    def __init__(self, events):
        self.events = collections.defaultdict(list)
        for event in events:
            self.events[event["do"]].append(event)
        self.topic, self.letters = (collections.Counter(job for event in self.events[do] for job in event["jobs"])
                                    for do in ("topic", "letters"))
        self.acceptances = collections.defaultdict(list)
        for event in self.events["accepted"]:
            self.acceptances[event["job"]].append(event)


def lost_job(history):
    for job in {event["job"] for event in history.events["stored"]} - history.topic.keys():
        yield f"{job} was acknowledged, and is not in the queue's topic"


def twice(history):
    for job, count in history.topic.items():
        if count > 1:
            yield f"{job} stands {count} times in the queue's topic"


def unfinished(history):
    done = {event["job"] for event in history.events["taken"] if event["accepts"]}
    for job in history.topic.keys() - done - history.letters.keys():
        yield f"no worker has accepted {job}, and it is no dead letter"


def early(history):
    for event in history.events["taken"]:
        if (lead_ms := int(event["job"].split()[2]) - event["time_ms"]) > 0:
            yield f"{event['client']} got {event['job']} {lead_ms} ms before it was due"


def came_again(history):
    """A worker may notice an earlier attempt late, so only a higher one proves that the job has come again."""
    for event in history.events["taken"]:
        attempts = [each["attempt"] for each in history.acceptances.get(event["job"], ()) if each["time_ms"] < event["time_ms"]]
        if attempts and event["attempt"] > max(attempts):
            yield f"{event['client']} got attempt {event['attempt']} of {event['job']} after attempt {max(attempts)} was accepted"


def unaccounted(history):
    known = {"accepted": history.topic.total() - len(history.letters), "dead_letters": len(history.letters)}
    for name in ("lag", "accepted", "dead_letters", "dropped_by_attempts", "dropped_by_retention", "dropped_by_compaction", "skipped"):
        if (counted := sum(event.get(name, 0) for event in history.events["counts"])) != known.get(name, 0):
            yield f"the leaders count {counted} as {name}, not {known.get(name, 0)}"


def no_work(history):
    if not history.acceptances or not history.letters:
        yield "the run has no accepted job, or no dead letter"


RULES = (lost_job, twice, unfinished, early, came_again, unaccounted, no_work)


def check(history):
    """Returns the findings as "rule: text"."""
    return [f"{rule.__name__.replace('_', '-')}: {text}"
            for rule in RULES for text in itertools.islice(rule(history), SHOWN_MAX)]
