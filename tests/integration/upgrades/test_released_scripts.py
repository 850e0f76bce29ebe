"""The scripts of the release before go on working: each recorded line keeps its exit status and the shape of its output."""
import json
import re

import pytest

from released_scripts import RELEASED, fits, is_kept, scene

# Patterns of the lines that this build treats differently. CHANGELOG.md names each with the step to take.
CHANGED = {"434a3d1": []}


@pytest.mark.parametrize("release", sorted(path.stem.removeprefix("scripts-") for path in RELEASED.glob("scripts-*")))
def test_the_lines_of_a_release_keep_status_and_shape(tmp_path, release):
    recorded = [json.loads(line) for line in (RELEASED / f"scripts-{release}.jsonl").read_text().splitlines()]
    with scene(tmp_path) as run:
        outcomes = [(run(then["line"]), then) for then in recorded]
    for now, then in outcomes:
        is_listed = any(re.search(pattern, then["line"]) for pattern in CHANGED.get(release, []))
        assert is_kept(now, then) != is_listed, f"then {then}\nnow  {now}"


def test_a_shape_may_grow_but_not_lose_or_change():
    then = {"rows": [{"lag": "number", "end": None}]}
    assert fits({"rows": [{"lag": "number", "end": "number", "new": "string"}], "more": []}, then)
    for rows in ([], [{"lag": "number"}], [{"lag": "string", "end": None}], [*then["rows"], {"lag": None, "end": None}]):
        assert not fits({"rows": rows}, then)
