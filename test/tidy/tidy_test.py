#!/usr/bin/python3
"""Tests what tidy.py prints about overly long files and classes and about sentences, using generated source files."""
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
    files = {"src/swim/gossip-protocol.md": "", "meson.build": f"{list(sources)}\n",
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


class Sentences(unittest.TestCase):
    HEADER = ('#pragma once\ninline constexpr std::string_view kGone =\n    "it is gone";\n'
              "struct Texts {};\nenum class State { kGone };\n"
              "inline bool has(std::string_view text, std::string_view part) { return text.find(part) != npos; }\n")

    def breaches(self, statement, path="base/a.cc"):
        source = f'#include "base/texts.h"\nvoid f() {{\n  {statement}\n}}\n'
        _, lines = notes_about({"base/texts.h": self.HEADER, path: source})
        return [line.partition(": ")[0] for line in lines if "decides by a sentence" in line]

    def test_each_way_to_match_is_a_breach(self):
        for statement in ['x.find("too old");', 'x == "too old";', '"too old" != x;', 'contains(f(x), "too old");',
                          'x.rfind("; ");', "why.find(';');", "x.starts_with(admin::kGone);", "x == Texts::kGone;",
                          'x.compare(0, 7, "too old");', 'std::strstr(x, "too old");', 'has(x, "too old");',
                          'x == std::string(kGone);', 'e.message.find("old");', 'contains(e.reason, "old");',
                          'const auto says = [&](std::string_view w) { return x.ends_with(w); }; says("too old");',
                          'const std::string_view old = "too old"; x.find(old);',
                          'for (const char* each : {"too old", "too new"}) x.find(each);']:
            with self.subTest(statement):
                self.assertEqual(self.breaches(statement), ["src/base/a.cc:3"])

    def test_keywords_enums_and_written_messages_are_no_breach(self):
        for statement in ['x == "ready";', 'key.starts_with("gossip.");', "x == State::kGone;", 'x = "too old";',
                          'x == "PRIVATE KEY";', 'has("a list of words", x);', 'say(kGone);', '// x == "too old"']:
            with self.subTest(statement):
                self.assertEqual(self.breaches(statement), [])

    def test_a_decoder_may_match(self):
        self.assertEqual(self.breaches('x.find("too old");', "etcd/client.cc"), [])


if __name__ == "__main__":
    unittest.main()
