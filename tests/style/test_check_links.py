"""tools/check_links.py refuses links to missing files and headings, and no others."""
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools"))

import check_links  # noqa: E402


def lines_with_problems(readme: str) -> list[int]:
    lines = []
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        (root / "docs").mkdir()
        (root / "docs/PAGE.md").write_text("# Page\n\n## The `meta` file (KIP-1)\n\n```sh\n# comment\n```\n")
        (root / "README.md").write_text(readme)
        check_links.check(root, lambda _page, line, _text: lines.append(line))
    return lines


class CheckLinks(unittest.TestCase):
    def test_good_links_pass(self) -> None:
        self.assertEqual(lines_with_problems("# Top\n[a](docs) [b](docs/PAGE.md#the-meta-file-kip-1) [c](#top)\n"
                                             "[d](https://example.com/#x)\n```\ncalls[0](gone)\n```\n"), [])

    def test_missing_files_and_headings_are_refused(self) -> None:
        self.assertEqual(lines_with_problems("[a](GONE.md)\n[b](docs/PAGE.md#comment)\n[c](#page)\n"), [1, 2, 3])


if __name__ == "__main__":
    unittest.main()
