"""Checks that a reader finds each page of the manual that a message, a sample file or a comment names."""
import re
from pathlib import Path

from rig import ROOT, check, documents, test

# The messages of 1.0.0 name these pages, and its tasks keep running after an upgrade.
CITED_BY_LAST_RELEASE = ["docs/haproxy.md", "docs/local-https.md", "docs/proxy.md", "docs/reference/route-options.md",
                         "docs/reference/silent-hosts.md"]
# A citation is a path, optionally with a quoted heading: either `"HEADING" in PATH` or `PATH, "HEADING"`.
CITATION = re.compile(r'(?:"([\w .-]+)\\?" in )?(?<!test/)(docs/[\w/-]+\.md)(?:, \\?"([\w .-]+)\\?")?')


def is_found(page, heading):
    if not Path(ROOT, page).is_file():
        return False
    text = " ".join(documents.text_of(page).split())
    return not heading or f"# {heading} " in text or f"[{heading}](" in text


@test(seconds=20)
def test_the_pages_that_released_messages_cite_are_found(scene):
    missing = [page for page in CITED_BY_LAST_RELEASE if not is_found(page, "")]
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
