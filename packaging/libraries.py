"""Lists the work of others in a release, from the files of the images and the packages that built the programs."""
import collections
import dataclasses
import fnmatch
import pathlib
import re
import sys

from assemble import Packages, output_of

ROOT = pathlib.Path(__file__).resolve().parent.parent
# Copyright files in prose, or whose paragraph for all files misses the part that we ship: packages, licence, and the
# words of the file that grant it.  A row counts only while the file has these words.
GRANTS = (
    ("base-files", "GPL-2+", "either version 2 of the License, or (at your option) any later version"),
    ("busybox", "GPL-2", "Free Software Foundation; version 2 dated June, 1991"),
    ("ca-certificates", "MPL-2.0", "License: MPL-2.0"),
    ("libc6*", "LGPL-2.1+", "Lesser General Public License as published by the Free Software Foundation; either version 2.1"),
    # The file does not mention lib/et, whose sources state this licence.
    ("libcom-err*", "MIT-SIPB", "e2fsprogs"),
    ("libgcc-* libstdc++*", "GPL-3+ with GCC-exception-3.1", "(v3 or later) with version 3.1 of the GCC Runtime Library Exception"),
    ("libgnutls*", "LGPL-2.1+", "main library is licensed under GNU Lesser General Public License (LGPL) version 2.1+"),
    ("libidn2-*", "LGPL-3+ or GPL-2+", "License: LGPL-3+ or GPL-2+"),
    ("libkeyutils*", "LGPL-2+", "License: LGPL-2+"),
    ("lib*krb5* libk5crypto*", "BSD-2-clause",
     "Institute of Technology. All rights reserved. Redistribution and use in source and binary forms"),
    ("librtmp*", "LGPL-2.1+", "Lesser General Public License as published by the Free Software Foundation; either version 2.1"),
    ("libtasn1-*", "LGPL-2.1+", "The library itself is licensed as LGPLv2.1+"),
    ("netcat-traditional", "permissive, with credit", "no restrictions save an obligation to give credit where due"),
)
# Debian compiles these sources into other packages, which carry no copyright file for them.
BUILT_USING = {"unicode-data": "Unicode"}
# The compiler adds start-up code and templates from the packages of these files.
COMPILER_FILES = ("Scrt1.o", "crtbeginS.o", "libstdc++.a")
# The headers of these C++ libraries hold inline code.
INLINE_HEADERS = ("usr/include/re2/re2.h", "usr/include/google/protobuf/message.h")
# The plugins restate Protobuf types of others: by folder, the package that tests/registry compares them with.
BUILT_IN_TYPES = {"confluent": ("confluent-kafka", "Apache-2.0"), "google": ("googleapis-common-protos", "Apache-2.0")}
STATIC_LINK = re.compile(r"(?<!\S)(?:/\S+\.a|-l:\S+\.a|-static\S*|-Wl,\S*-Bstatic\S*)(?!\S)")
HEAD = """# Libraries in Flotilla {version}

Flotilla's licence is Apache-2.0. This page lists the libraries, programs and data of others in this release.

"Programs" are `flotillad`, `flotilla` and their plugins, in packages, tarball and images. They hold only start-up code,
inline code and type definitions of others. Packages and tarball use the shared libraries of the system.

The licences of Debian's packages have the names that their copyright files give them. An image has these files in
`/usr/share/doc`; they also state the terms of single source files. `apt-get source NAME=VERSION` fetches a source.

| name | version | main licence | source | in |
|---|---|---|---|---|
"""


@dataclasses.dataclass(frozen=True, order=True)
class Library:
    name: str
    version: str
    licence: str
    source: str


def fields_of(paragraph: str) -> dict[str, str]:
    return dict(re.findall(r"^([\w-]+):[ \t]*(.*(?:\n[ \t].*)*)", paragraph, re.M))


def licence_of(package: str, root: pathlib.Path) -> str:
    path = root / f"usr/share/doc/{package}/copyright"
    text = path.read_text(errors="replace") if path.exists() else ""
    for patterns, licence, words in GRANTS:
        if any(fnmatch.fnmatch(package, pattern) for pattern in patterns.split()) and words in " ".join(text.split()):
            return licence
    for fields in map(fields_of, re.split(r"\n\s*\n", text)):
        licence = fields.get("License", "").partition("\n")[0].strip()
        if licence and "*" in fields.get("Files", "").split():
            return licence
    sys.exit(f"the licence of {package} is unknown; read {path}, and add a row to GRANTS in packaging/libraries.py")


def describe(entry: str, root: pathlib.Path) -> Library:
    """Takes a package's entry of dpkg's status, and the folder under which its files are."""
    fields = fields_of(entry)
    name, version = fields["Package"], fields["Version"]
    source, _, source_version = fields.get("Source", name).partition(" ")
    return Library(name, version, licence_of(name, root), f"{source}={source_version.strip('()') or version}")


def in_image(root: pathlib.Path) -> list[Library]:
    found = []
    for path in (root / "var/lib/dpkg/status.d").iterdir():
        found.append(describe(path.read_text(), root))
        fields = fields_of(path.read_text())
        for name, version in re.findall(r"([^\s,]+) \(= (\S+)\)", f"{fields.get('Built-Using')}, {fields.get('Static-Built-Using')}"):
            if name not in BUILT_USING:
                sys.exit(f"the licence of {name}, a part of {path.name}, is unknown; add it to BUILT_USING in packaging/libraries.py")
            found.append(Library(name, version, BUILT_USING[name], f"{name}={version}"))
    return found


def built_in_types() -> list[Library]:
    versions = dict(re.findall(r"^([\w-]+).*==(.+)", (ROOT / "tests/registry/requirements.txt").read_text(), re.M))
    found = []
    for folder in set(re.findall(r'^ +\{"(\w+)', (ROOT / "src/schema/protobuf/builtin.cc").read_text(), re.M)):
        if folder not in BUILT_IN_TYPES:
            sys.exit(f"the licence of the Protobuf types in {folder}/ is unknown; add it to BUILT_IN_TYPES in packaging/libraries.py")
        name, licence = BUILT_IN_TYPES[folder]
        found.append(Library(f"{name} (Protobuf types)", versions[name], licence, "PyPI"))
    return found


def in_programs(compiler: str, root: pathlib.Path, architecture: str, commands: str) -> list[Library]:
    """Takes the folder under which the compiler found the libraries, and the commands of the build."""
    if static := STATIC_LINK.search(commands):
        sys.exit(f"the build links with {static[0]}, whose licence is unknown; link the shared library")
    found = built_in_types()
    for name in COMPILER_FILES:
        path = pathlib.Path(output_of(compiler, f"-print-file-name={name}").strip()).resolve()
        owner = output_of("dpkg-query", "--search", path).partition(": ")[0]
        found.append(describe(output_of("dpkg-query", "--status", owner), pathlib.Path("/")))
    packages = Packages([root], architecture)
    return found + [describe(packages.entries[packages.find(header)[1]], root) for header in INLINE_HEADERS]


def page(version: str, by_product: dict[str, list[Library]]) -> str:
    products = collections.defaultdict(set)
    for product, libraries in by_product.items():
        for library in libraries:
            products[library].add(product)
    rows = [(*dataclasses.astuple(library), ", ".join(sorted(products[library]))) for library in sorted(products)]
    return HEAD.format(version=version) + "".join(f"| {' | '.join(row)} |\n" for row in rows)
