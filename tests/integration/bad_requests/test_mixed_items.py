"""Sends every list of every request with a bad item beside the good ones. The brokers live, and treat the items as
Apache Kafka does."""
import contextlib

import pytest
from messages import client_apis, schema
from mixed_items import cases, verdict_file
from mixed_items.site import Site
from secured import secure

from cluster import Cluster

APIS = [api for api in client_apis() if any(cases.lists_of(api, version) for version in schema(api).serving.versions)]
KAFKA, OWN = verdict_file.read(verdict_file.KAFKA), verdict_file.read(verdict_file.OWN)
VERDICTS = KAFKA | OWN


def make(directory):
    """Coordinators have one replica and elections are late, so that no leader changes on a busy machine."""
    return secure(Cluster(
        directory, size=2, tls=False, registry=True, shards=3, authorization="true", auto_create_topics="false", election_ms=10000,
        fetch_sessions_max=10000, group_initial_rebalance_delay_ms=0, group_streams_initial_rebalance_delay_ms=0,
        **{f"group_{kind}_assignment_interval_ms": 0 for kind in ("consumer", "share", "streams")},
        **{f"{kind}_topic_{key}": value for kind in ("offsets", "transaction", "share")
           for key, value in (("partitions", 4), ("replication_factor", 1))}))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    cluster = make(tmp_path_factory.mktemp("mixed"))
    try:
        with contextlib.closing(Site({number: broker.kafka_port for number, broker in cluster.start().brokers.items()})) as made:
            yield made
    finally:
        cluster.end()


def expected(case):
    """A version that Kafka has dropped follows the oldest one that it serves."""
    later = (case._replace(version=version) for version in schema(case.api).serving.versions if version >= case.version)
    return next((VERDICTS[each] for each in later if each in VERDICTS), "no verdict")


@pytest.mark.slow
@pytest.mark.parametrize("api", APIS)
def test_good_items_beside_bad_ones(site, api):
    found = cases.judge(site, api, schema(api).serving.versions)
    wrong = {case: f"{verdict}, not {expected(case)}" for case, verdict in found.items() if verdict != expected(case)}
    assert not wrong, verdict_file.text_of(wrong)
    assert {case for case in VERDICTS if case.api == api} <= set(found)


def test_own_verdicts_differ_from_kafkas():
    assert not OWN.items() & KAFKA.items()
