"""Checks that a reader finds each page of the manual that a message, a sample file or a comment names."""
import re
from pathlib import Path

from rig import ROOT, check, documents, test

# Released programs and their sample files name these pages and headings. Users still have those texts in their logs and
# configuration files, so each page has to keep the heading, or a link with the same words.
CITED_BY_RELEASES = {
    "docs/etcd.md": [],
    "docs/haproxy.md": ["A silent host", "Backups", "Reloads", "The hold", "Who may join a backend"],
    "docs/operations.md": ["Servers that fail requests", "The removal floor"],
    "docs/proxy.md": ["With your own haproxy.cfg"],
    "docs/releases.md": [],
    "docs/security.md": [],
    "docs/troubleshooting.md": [],
    "docs/workers.md": ["Health", "Idle connections", "Load feedback", "Several ports and backends", "Signals",
                        "Terminal"],
}
# A citation is a path, optionally with a quoted heading: either `"HEADING" in PATH` or `PATH, "HEADING"`.
CITATION = re.compile(r'(?:"([\w .-]+)\\?" in )?(docs/[\w/-]+\.md)(?:, \\?"([\w .-]+)\\?")?')


def is_found(page, heading):
    if not Path(ROOT, page).is_file():
        return False
    text = " ".join(documents.text_of(page).split())
    return not heading or f"# {heading} " in text or f"[{heading}](" in text


@test(seconds=20)
def test_the_pages_that_released_messages_cite_are_found(scene):
    missing = [f"{page} {heading}" for page, headings in CITED_BY_RELEASES.items() for heading in ["", *headings]
               if not is_found(page, heading)]
    check(not missing, f"the manual lacks {missing}")


@test(seconds=20)
def test_the_pages_that_sources_and_sample_files_cite_are_found(scene):
    files = [file for pattern in ("shoal.toml.example", "src/**/*", "packaging/**/*", "proto/*")
             for file in Path(ROOT).glob(pattern) if file.is_file() and file.suffix != ".pyc"]
    cited = [(file, page, before or after) for file in files
             for before, page, after in CITATION.findall(file.read_text(encoding="utf-8", errors="replace"))]
    check(any(heading for _, _, heading in cited), "no citation of a heading was recognized")
    missing = [f"{file}: {page} {heading}" for file, page, heading in cited if not is_found(page, heading)]
    check(not missing, "\n".join(missing))
