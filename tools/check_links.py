#!/usr/bin/env python3
"""Finds links in Markdown pages whose file or heading does not exist.  tools/check_style runs it."""
import collections.abc
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
FOLDERS = ("docs", "src", "examples")
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)")


def prose_of(page: pathlib.Path) -> str:
    """Returns the page with empty lines in place of its blocks of code."""
    return re.sub(r"```.*?```", lambda block: "\n" * block.group().count("\n"), page.read_text(), flags=re.S)


def anchors_of(page: pathlib.Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", prose_of(page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def check(root: pathlib.Path, report: collections.abc.Callable[[pathlib.Path, int, str], None]) -> None:
    for page in [*root.glob("*.md"), *(page for folder in FOLDERS for page in sorted((root / folder).rglob("*.md")))]:
        text = prose_of(page)
        for link in LINK.finditer(text):
            line = text.count("\n", 0, link.start()) + 1
            target = page.parent / link[1] if link[1] else page
            if not target.exists():
                report(page, line, f"links to {link[1]}, which does not exist")
            elif link[2] and (target.suffix != ".md" or link[2] not in anchors_of(target)):
                report(page, line, f"links to #{link[2]}, but {target.name} has no such heading")


def main() -> int:
    problems = []
    check(ROOT, lambda path, line, text: problems.append(f"{path.relative_to(ROOT)}:{line}: {text}"))
    print("\n".join([*problems, f"{len(problems)} problems"]))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
