#!/usr/bin/env python3
"""Copies docs/ and the files that its pages link to into a folder.  All keep their paths, so the links stay valid."""
import argparse
import pathlib
import re
import shutil
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.dont_write_bytecode = True
sys.path.append(str(ROOT / "tools"))
import check_links  # noqa: E402

LINK_TO_TESTS = re.compile(r"\[([^]]+)\]\((?:\.\./)*(tests/[^)]*)\)")  # packages are built without the tests


def install(source: pathlib.Path, folder: pathlib.Path, done: set[pathlib.Path]) -> None:
    if source in done:
        return
    done.add(source)
    target = folder / source.relative_to(ROOT)
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        for child in source.iterdir():
            install(child, folder, done)
    elif source.suffix == ".md":
        target.write_text(LINK_TO_TESTS.sub(r"\1 (`\2` in the source tree)", source.read_text()))
        for link in check_links.LINK.finditer(check_links.prose_of(target)):
            linked = (source.parent / link[1]).resolve() if link[1] else source
            if not linked.exists():
                sys.exit(f"{source.relative_to(ROOT)} links to {link[1]}, which is not among the SOURCES of tools/build_packages")
            install(linked, folder, done)
    else:
        shutil.copyfile(source, target)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    install(ROOT / "docs", parser.parse_args().folder, set())


if __name__ == "__main__":
    main()
