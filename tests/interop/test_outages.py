"""Java, librdkafka and franz-go go on when a broker is cut off or its host vanishes, as docs/operating/ZONES.md says.
`pytest -s` prints the pauses; the logs of brokers and clients stay in pytest's temporary directory."""
import pathlib
import re
import shutil
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests" / "integration"), str(ROOT / "tests" / "chaos")]

import clients  # noqa: E402
import network  # noqa: E402
import outage  # noqa: E402

# The rows of the page's table: library, setting, the only role that has the setting or "", default, recommended value.
SETTINGS = re.findall(r"^\| (\S+) \| `(\S+)`(?: of a (\w+))?[^|]*\| ([^|]+) \| ([^|]+) \|$",
                      (ROOT / "docs/operating/ZONES.md").read_text(), re.MULTILINE)
CUT_OFF_SECONDS = 30
VANISHED_SECONDS = 30
VANISHED_WITH_DEFAULTS_SECONDS = 120
EVERYONE = [2, 3, network.CLIENTS]
# franz-go keeps the coordinator after a failed dial for ConsumerGroupHeartbeat. With the default timeouts, its other
# requests wait behind these dials for minutes. The page warns of this.
UNBOUNDED_WITH_DEFAULTS = {"franz-go": ("early-all-consumer@1", "early-first-consumer@1")}

pytestmark = pytest.mark.parametrize("library", outage.LIBRARIES)


@pytest.fixture(scope="module", autouse=True)
def programs():
    if missing := network.why_not() or " and ".join(f"no {name}" for name in ("mvn", "go") if not shutil.which(name)):
        pytest.skip(missing)
    clients.copy_sources()
    for client, _ in outage.LIBRARIES.values():
        for command in client.prepare:
            status, output, errors = clients.run(command, client, 1800)
            assert status == 0, output + errors


def recommended(library, role):
    return {key: value.replace(" ", "") for owner, key, only, _, value in SETTINGS if owner == library and only in ("", role)}


@pytest.fixture(scope="module")
def cut_off(tmp_path_factory):
    return outage.measure(tmp_path_factory.mktemp("cut-off"), [2, 3], CUT_OFF_SECONDS)


@pytest.fixture(scope="module")
def vanished(tmp_path_factory):
    return outage.measure(tmp_path_factory.mktemp("vanished"), EVERYONE, VANISHED_SECONDS, recommended)


@pytest.fixture(scope="module")
def vanished_with_defaults(tmp_path_factory):
    return outage.measure(tmp_path_factory.mktemp("defaults"), EVERYONE, VANISHED_WITH_DEFAULTS_SECONDS)


def check_pauses(results, library, seconds, unbounded=()):
    pauses, errors = results[library]
    print()
    for kind in ("producer", "consumer", "commit"):
        for when in ("early", "late"):
            print(library, kind, when, *sorted(pause for name, pause in pauses.items() if re.match(f"{kind}-.*-{when}-", name)))
    too_long = [f"{name}: {pause} s" for name, pause in pauses.items() if pause >= seconds and not name.endswith(unbounded)]
    assert not too_long, "\n".join(too_long)
    assert not errors


def test_clients_with_default_settings_leave_a_cut_off_broker(cut_off, library):
    check_pauses(cut_off, library, CUT_OFF_SECONDS)


def test_the_recommended_settings_shorten_the_pause_after_a_host_vanishes(vanished, library):
    check_pauses(vanished, library, VANISHED_SECONDS)


def test_clients_with_default_settings_outlast_a_vanished_host(vanished_with_defaults, library):
    check_pauses(vanished_with_defaults, library, VANISHED_WITH_DEFAULTS_SECONDS, UNBOUNDED_WITH_DEFAULTS.get(library, ()))


def test_the_page_names_the_defaults_of_the_library(library):
    client, command = outage.LIBRARIES[library]
    status, output, errors = clients.run(["unshare", "--net", *command, "defaults"], client, 60)
    assert status == 0, errors
    documented = {f"{key} = {default.replace(' ', '')}" for owner, key, _, default, _ in SETTINGS if owner == library}
    assert documented and not documented - set(output.splitlines())
