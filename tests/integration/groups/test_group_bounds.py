"""The refusal of a group config beyond a bound names the broker's key for this bound."""
import pathlib
import re

from transactional import Brokers


def test_the_refusals_name_exactly_the_keys_of_the_manual(make_cluster):
    cluster = make_cluster(size=1, **{f"group_{kind}_{key}assignment_interval_ms": 1
                                      for kind in ("consumer", "share", "streams") for key in ("", "min_")}).start()
    brokers, port = Brokers.of(cluster), cluster.controller().kafka_port
    group = {"resource_type": 32, "resource_name": "bounded"}
    (described,) = brokers.ask_port(port, "describe_configs", 4, resources=[{**group, "configuration_keys": None}])["results"]
    named = set()
    for config in described["configs"]:
        for side, value in (("min", 0), ("max", 2**31 - 1)):
            (answer,) = brokers.ask_port(port, "incremental_alter_configs", 1, validate_only=True, resources=[
                {**group, "configs": [{"name": config["name"], "value": str(value)}]}])["responses"]
            named.update(re.findall(rf"key (group_[a-z]+_{side}_\w+)", answer["error_message"] or ""))
    manual = (pathlib.Path(__file__).resolve().parents[3] / "docs/reference/CONFIG.md").read_text()
    assert named == set(re.findall(r"`(group_(?:consumer|share|streams)_(?:min|max)_(?!size)\w+)`", manual))
