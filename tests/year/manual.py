"""Takes commands and configs out of the operator's manual, so that the test fails when a page is wrong."""
import pathlib
import re
import textwrap

PAGES = pathlib.Path(__file__).resolve().parents[2] / "docs" / "operating"


class Section:
    def __init__(self, page, heading):
        self.text = re.split(r"\n##+ ", (PAGES / f"{page}.md").read_text().split(f"# {heading}\n")[1])[0]
        self.blocks = [textwrap.dedent(block) for block in re.findall(r"```\w*\n(.*?) *```", self.text, re.DOTALL)]

    def command(self, beginning):
        """Returns the first command in a sentence that begins so."""
        return re.search(f"`({re.escape(beginning)}[^`]*)`", self.text)[1]


def adapted(example, changes):
    """Puts the reader's own values into an example."""
    for old in changes:
        assert old in example, f"the manual has no {old!r} in:\n{example}"
    return re.sub("|".join(map(re.escape, changes)), lambda old: str(changes[old[0]]), example)
