#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Every relative link in a Markdown file leads to a file of the project, and
# every #anchor to a heading.  doc/local.mk installs every page and picture.
# The page of essentials keeps to its length.
set -e -o pipefail
# shellcheck source=tests/style/files.sh
. "${QM_SRC:?the source directory}/tests/style/files.sh"

python3 - <(files .) <<'PYTHON'
import functools
import os
import re
import sys
from urllib.parse import unquote


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def blank(pattern, text, flags):
    """Removes the matches, and keeps the line numbers."""
    return re.sub(pattern, lambda m: "\n" * m[0].count("\n"), text, flags=flags)


def prose(path):
    return blank(r"^ *```.*?^ *```|<!--.*?-->", read(path), re.M | re.S)


@functools.cache
def anchors(path):
    """As GitHub derives them: a repeated heading gets -1, -2 and so on."""
    found = set()
    for heading in re.findall(r"^#{1,6} +(.*?) *$", prose(path), re.M):
        heading = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading)
        anchor = base = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        count = 0
        while anchor in found:
            count += 1
            anchor = f"{base}-{count}"
        found.add(anchor)
    return found


def links(path):
    """Line and destination of inline links, images and link definitions."""
    text = blank(r"`[^`\n]*(?:\n[^`\n]+)?`", prose(path), 0)
    for m in re.finditer(r"\]\(\s*<?([^\s)>]+)|^\[[^]\n]+\]: +(\S+)", text, re.M):
        yield text.count("\n", 0, m.start()) + 1, m[1] or m[2]


files = set(read(sys.argv[1]).splitlines())
errors = []
checked = 0
for page in sorted(f for f in files if f.endswith(".md")):
    for line, link in links(page):
        if re.match(r"[a-z][a-z0-9+.-]*:", link):
            continue
        checked += 1
        name, _, anchor = unquote(link).partition("#")
        path = page
        if name:
            path = os.path.normpath(os.path.join(os.path.dirname(page), name))
        if path not in files and not any(f.startswith(path + "/") for f in files):
            errors.append(f"{page}:{line}: {link}: no such file")
        elif anchor and path.endswith(".md") and anchor not in anchors(path):
            errors.append(f"{page}:{line}: {link}: no such heading")
if not checked:
    errors.append("no links were found")

is_page = re.compile(r"doc/\S+\.(md|png|svg|dot)").fullmatch
listed = set(filter(is_page, re.sub(r"#.*", "", read("doc/local.mk")).split()))
pages = set(filter(is_page, files))
errors += [f"{path} is not in doc/local.mk" for path in sorted(pages - listed)]
errors += [f"doc/local.mk: {path}: no such file" for path in sorted(listed - pages)]

ESSENTIALS, MAX_WORDS = "doc/guides/essentials.md", 3000
words = len(read(ESSENTIALS).split())  # as wc -w counts
if words > MAX_WORDS:
    errors.append(f"{ESSENTIALS} has {words} words; the limit is {MAX_WORDS}")

if errors:
    sys.exit("\n".join(f"FAIL: {error}" for error in errors))
print(f"PASS: {checked} links, {len(pages)} pages and pictures")
PYTHON
