"""Runs tests/integration/mirroring/test_moves.py with more seeds."""
import pytest
from mirroring.test_moves import WAYS, move_and_check, seeds


@pytest.mark.parametrize("seed", seeds("2-8"))
@pytest.mark.parametrize("way", WAYS)
def test_every_input_that_has_arrived_has_its_result(make_cluster, tmp_path, way, seed):
    move_and_check(make_cluster, tmp_path / "archive", way, seed)
