#!/usr/bin/python3
"""Tests the notes that tidy.py prints about overly long files and classes, using generated source files."""
import contextlib
import io
import tempfile
import unittest
from pathlib import Path

import tidy

HEADER = "#pragma once\nnamespace shoal {\nclass Big final : public Base {\n  void f() {\n  }\n};\n}\n"


def functions(head, count):
    """Returns the source of `count` functions with the signature `head`, each 50 lines long."""
    return (f"{head} {{\n" + "  step();\n" * 48 + "}\n") * count


def notes_about(sources):
    """Returns tidy.py's exit status and its notes for a tree with these files below src/."""
    files = {"docs/internals/gossip-protocol.md": "", "meson.build": f"{list(sources)}\n",
             **{f"src/{name}": text for name, text in sources.items()}}
    with tempfile.TemporaryDirectory() as root, contextlib.redirect_stdout(io.StringIO()) as output:
        for name, text in files.items():
            Path(root, name).parent.mkdir(parents=True, exist_ok=True)
            Path(root, name).write_text(text, encoding="utf-8")
        return tidy.main(root), output.getvalue().splitlines()[:-1]


class Lengths(unittest.TestCase):
    def test_a_long_file_is_a_note_and_no_breach(self):
        self.assertEqual(notes_about({"base/a.cc": functions("void f()", 13)}),
                         (0, ["note src/base/a.cc:1: a file of 650 lines (about 600 is the aim)"]))

    def test_a_class_counts_over_all_its_files(self):
        sources = {"base/big.h": HEADER, "base/a.cc": functions("std::optional<Other::Id> Big::f(Other::Id id)", 6),
                   "base/b.cc": functions("Big::~Big()", 3) + functions("void Big::Inner::f()", 3)}
        self.assertEqual(notes_about(sources), (0, [
            "note src/base/big.h:3: the class Big has 604 lines in a.cc, b.cc, big.h (about 600 is the aim)"]))

    def test_free_functions_and_a_namesake_in_another_folder_do_not_count(self):
        sources = {"base/big.h": HEADER, "base/a.cc": functions("void Big::f()", 7),
                   "base/b.cc": functions("Big::Id f(Big::Id id = Big::first())", 7),
                   "wire/big.h": HEADER, "wire/a.cc": functions("void Big::f()", 7)}
        self.assertEqual(notes_about(sources), (0, []))


if __name__ == "__main__":
    unittest.main()
