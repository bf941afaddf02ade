#!/usr/bin/python3
"""What the compiler does not check about the tree: who may include whom, names that are banned, lengths, dead files.

    tidy.py ROOT      prints each breach as FILE:LINE: WHAT and exits 1 when there is one

A line that begins with `note` names a long function, file or class. It asks for a look, and fails nothing.

Layers: arrows point down. A folder may include itself and what its row names; a third-party header belongs to one
folder.
"""
import collections
import os
import re
import sys

sys.dont_write_bytecode = True
import sentences  # noqa: E402

LAYERS = {
    "base": set(),
    "share": {"base"},
    "route": {"base"},
    "proxy": {"base", "admin", "config", "haproxy", "route"},
    "certificates": {"base", "admin", "config", "haproxy", "proxy", "route", "tls"},
    "config": {"base", "haproxy", "route", "share"},
    "wire": {"base"},
    "swim": {"base", "wire"},
    "serf": {"base", "wire", "swim"},
    "rpc": {"base", "wire"},
    "announce": {"base", "route", "share"},
    "haproxy": {"base"},
    "sidecar": {"base", "announce", "haproxy", "route", "share"},
    "task": {"base"},
    "keeper": {"base"},
    "etcd": {"base", "route", "share"},
    "tls": {"base"},
    "admin": {"base"},
    "gossip": {"base", "config", "wire", "swim", "serf", "announce", "admin"},
    "trust": {"base", "route", "share", "wire", "swim", "serf", "announce", "admin"},
    "doctor": {"base", "config", "haproxy", "admin"},
    "status": {"base", "admin", "announce", "config", "haproxy", "route", "share", "sidecar", "task"},
    "cli": {"base", "admin", "config", "route", "share"},
    "change": {"base", "admin", "cli", "config", "route", "share", "status", "task"},
    "reactor": {"base"},
}
APP_LAYERS = {  # Each may also include base, config, reactor, route, share and app/common.
    "app/common": {"admin", "trust"},
    "app/gossip": {"gossip", "trust", "wire", "swim", "serf", "announce", "admin"},
    "app/control": {"app/gossip", "gossip", "trust", "wire", "serf", "rpc", "announce", "admin", "cli"},
    "app/etcd": {"app/control", "etcd", "tls", "admin"},
    "app/worker": {"task", "admin", "status", "tls"},
    "app/task": {"app/gossip", "app/control", "app/etcd", "app/worker", "gossip", "task", "announce", "etcd", "admin",
                 "status", "cli", "change"},
    "app/inspect": {"doctor", "haproxy", "admin"},
    "app/haproxy": {"app/inspect", "haproxy", "sidecar", "task", "admin", "status"},
    "app/proxy": {"app/gossip", "app/control", "app/haproxy", "app/inspect", "proxy", "sidecar", "haproxy", "announce",
                  "admin", "certificates", "status", "tls"},
    "app/sidecar": {"app/gossip", "app/control", "app/etcd", "app/haproxy", "app/inspect", "app/proxy", "sidecar",
                    "haproxy", "etcd", "admin", "gossip", "trust", "doctor", "status", "announce"},
    "app/keeper": {"app/haproxy", "keeper", "task"},
    "app/cli": {"app/control", "app/gossip", "admin", "cli", "trust"},
    "app/doctor": {"app/cli", "app/haproxy", "app/inspect", "admin", "haproxy", "cli", "gossip", "doctor"},
    "app/observer": {"app/gossip", "app/control", "app/etcd", "trust", "wire", "serf", "announce", "admin", "cli"},
}
LAYERS |= {folder: more | {"base", "config", "reactor", "route", "share", "app/common"}
           for folder, more in APP_LAYERS.items()}
LAYERS["app"] = LAYERS["app/commands"] = {*LAYERS, "app", "app/commands"}
SUBFOLDERS = {  # Of one layer; "" is its top. Each may include only those before it.
    "certificates": ["", "local_ca", "acme", "handshake", "report"],
    "haproxy": ["", "runtime", "config", "advice"],
    "reactor": ["", "fs", "net", "dns", "process"],
    "sidecar": ["tasks", "policy", "gossip", "table", "rotation", "runtime", "", "file", "routes"],
}
THIRD_PARTY = {  # Header, as a regular expression: the folders that may see it.
    r"uv\.h|uv/.*": "reactor",
    r"ares.*\.h": "reactor",
    r"(nanopb/)?pb(_\w+)?\.h": "announce and etcd",
    r"shoal\.pb\.h": "announce",
    r"re2/.*": "serf",
    r"nettle/base64\.h": "base",
    r"nettle/(?!base64).*": "wire",
    r"crypt\.h": "proxy",
    r"nghttp2/.*": "etcd",
    r"(mbedtls|psa)/.*": "tls",
    r"toml\+\+/.*|toml\.hpp": "config",
    r"doctest/.*": "test",
}
# Cores are told the time, get their chance from one seeded generator, and own what they use.
BANNED = [  # (expression over code without comments and strings, what to do instead, where it does not hold)
    (r"::now\(|\b(gettimeofday|clock_gettime|timespec_get)\b|(?<![\w.>:])time\(|std::time\(",
     "reads a clock; time is an argument, only the reactor asks for it", {"reactor"}),
    (r"<random>|std::(mt19937|random_device)|(?<![\w.>:])s?rand\(|\b[dlm]rand48\b",
     "is chance that no seed repeats; use base/rng.h", set()),
    (r"<(format|expected|ranges|print)>|std::(format|expected|ranges|print)\b", "is not in both compilers", set()),
    (r"\bshared_ptr\b|\bmake_shared\b", "has no single owner", {"reactor", "app"}),
    (r"<(thread|mutex|future|condition_variable|atomic)>|std::(thread|mutex|async)\b", "there is one thread", set()),
    (r"\b(u|nano)?sleep\(|\bsleep_(for|until)\b", "stops the loop", set()),
    (r"\b(throw|dynamic_cast|typeid)\b|\btry\s*\{", "exceptions and RTTI are off", set()),
]
SLEEP = r"\b(u|nano)?sleep\(|\bsleep_(for|until)\b"
QUIET_TESTS = (os.path.join("test", "unit"), os.path.join("test",
                                                          "sim"))  # All but the reactor's: it has the real clock.

LINE_LENGTH, LINE_LENGTH_OF_TESTS = 120, 160  # In a test the expected line stands in one piece.
FUNCTION_SAID, FUNCTION_FAILS = 70, 100
FILE_OR_CLASS_SAID = 600  # A longer one gets a note, because it may have several jobs. That is never a breach.
CODE = (".cc", ".h")
TEXT = CODE + (".py", ".proto", ".options", ".build", ".md", ".toml", ".example", ".cfg", ".lua", ".sh", ".yml")
SKIPPED_FOLDERS = {".git", "__pycache__", "subprojects", "vectors", "corpus"}


class Tidy:
    def __init__(self, root):
        self.root, self.breaches, self.notes = root, [], []
        self.classes = ClassLengths()

    def breach(self, path, line, what):
        self.breaches.append(f"{path}:{line}: {what}")

    def files(self):
        for folder, folders, names in os.walk(self.root):
            folders[:] = sorted(f for f in folders if f not in SKIPPED_FOLDERS and not f.startswith("build"))
            for name in sorted(names):
                path = os.path.relpath(os.path.join(folder, name), self.root)
                if name.endswith(TEXT) or self.is_script(path):
                    yield path

    def is_script(self, path):
        with open(os.path.join(self.root, path), "rb") as f:
            return f.read(2) == b"#!"

    def read(self, path):
        with open(os.path.join(self.root, path), encoding="utf-8") as f:
            return f.read()


def without_comments(text, mark=None):
    """The code with comments and the insides of literals blanked, line for line. `mark` replaces literals instead."""
    def blank(match):
        piece = match.group(0)
        if piece.startswith("/"):
            return re.sub(r"[^\n]", " ", piece)
        if mark:
            return mark(piece) + "\n" * piece.count("\n")
        if piece.startswith("R"):
            return '""' + "\n" * piece.count("\n")
        return piece[0] + piece[-1]
    return re.sub(r'//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<![0-9a-fA-F])\'(?:\\.|[^\'\\\n])+\'',
                  blank,
                  text, flags=re.S)


def bodies(code):
    """Returns (kind, head, line, length) for each pair of braces. The head is the code in front of it. The kind is
    "scope" for a namespace or a type, "function" for a function that only scopes enclose, and else "block"."""
    out, stack, head, line = [], [], "", 1
    for c in code:
        if c == "\n":
            line += 1
        if c == "{":
            outer = all(kind == "scope" for kind, _, _ in stack)
            words = re.sub(r"<[^<>]*>|\[\[.*?\]\]", "", head)
            if outer and re.search(r"\b(namespace|class|struct|union|enum)\b(?!.*\))|extern \"\"", words, re.S):
                stack.append(("scope", words, line))
            elif outer and "(" in words and not re.search(r"=\s*$", words):
                stack.append(("function", words, line))
            else:
                stack.append(("block", words, line))
            head = ""
        elif c == "}":
            if stack:
                kind, words, begun = stack.pop()
                out.append((kind, words, begun, line - begun + 1))
            head = ""
        elif c == ";":
            head = ""
        else:
            head += c
    return out


def folder_of(path):
    """The folder below src/, such as "swim" or "app/task"; None for other files."""
    top, _, folder = os.path.dirname(path).partition(os.sep)
    return folder if top == "src" and folder else None


def layer_of(folder):
    """Returns the folder's layer, and its position among that layer's subfolders, which is 0 if they have no order."""
    layer = max((name for name in LAYERS if f"{folder}/".startswith(name + "/")), key=len, default=folder)
    below = (folder or "")[len(layer or "") + 1:]
    return layer, SUBFOLDERS[layer].index(below) if layer in SUBFOLDERS else 0


def check_includes(tidy, path, text):
    folder, position = layer_of(folder_of(path))
    in_test = path.startswith("test" + os.sep)
    includes = [(text.count("\n", 0, m.start()) + 1, m.group(1), m.group(2))
                for m in re.finditer(r'^\s*#\s*include\s*(["<])([^">]+)[">]', text, re.M)]
    for line, mark, header in includes:
        for expression, owner in THIRD_PARTY.items():
            if re.fullmatch(expression, header) and not in_test and folder not in owner.split(" and "):
                tidy.breach(path, line, f"{header} belongs to {owner} alone")
        first, its_position = layer_of(os.path.dirname(header))
        if mark == '"' and first == folder and its_position > position:
            tidy.breach(path, line, f"{folder_of(path)} may not include {os.path.dirname(header)}")
        if mark == '"' and folder and first in LAYERS and first != folder and first not in LAYERS[folder]:
            allowed = ", ".join(sorted(LAYERS[folder])) or "nothing"
            tidy.breach(path, line, f"{folder} may not include {first} (it may: {allowed})")
        if mark == '"' and header.startswith(".."):
            tidy.breach(path, line, "includes are named from src/")
    if folder and path.endswith(".cc"):
        own = f"{folder_of(path)}/{os.path.basename(path)[:-3]}.h"
        exists = os.path.exists(os.path.join(tidy.root, "src", own))
        if exists and (not includes or includes[0][2] != own):
            tidy.breach(path, includes[0][0] if includes else 1, f"its own header {own} comes first")
    if path.endswith(".h") and "#pragma once" not in text:
        tidy.breach(path, 1, "no #pragma once")


def check_names(tidy, path, code):
    folder = folder_of(path)
    for number, line in enumerate(code.splitlines(), 1):
        if path.startswith("src" + os.sep):
            for expression, why, free in BANNED:
                found = re.search(expression, line)
                if found and (folder or "").split(os.sep)[0] not in free:
                    tidy.breach(path, number, f"{found.group(0).strip()} {why}")
        elif path.startswith(QUIET_TESTS) and not path.startswith(os.path.join("test", "unit", "reactor")):
            found = re.search(SLEEP, line)
            if found:
                tidy.breach(path, number, f"{found.group(0)} in a test that must not wait")


def check_sentences(tidy, paths):
    texts = {path: tidy.read(path) for path in paths if path.startswith("src" + os.sep) and path.endswith(CODE)}
    sources = {path: ({f"src/{name}" for name in re.findall(r'(?m)^#include "(.+?)"', text)},
                      without_comments(text, sentences.mark)) for path, text in texts.items()}
    for path, line in sentences.matches(sources):
        tidy.breach(path, line, "decides by a sentence; pass an enum or a flag (see test/tidy/sentences.py)")


class ClassLengths:
    """Adds up the declaration of each class and the member functions that are defined outside it, in any file of its
    folder. So spreading a class over more files does not hide its size."""

    def __init__(self):
        self._places = {}
        self._lines = collections.defaultdict(collections.Counter)

    def add(self, path, kind, head, line, length):
        if kind == "scope" and (found := re.search(r"\b(?:class|struct)\s+(\w+)", head)):
            if not head.startswith("::", found.end()):  # `struct Outer::Inner` only adds to Outer.
                self._places[folder_of(path), found[1]] = f"{path}:{line}"
        elif kind == "function":
            found = re.search(r"\b([A-Z]\w*)::(\w+::)*(~?\w+|operator.*)$", head.partition("(")[0])
        else:
            return
        if found:
            self._lines[folder_of(path), found[1]][os.path.basename(path)] += length

    def notes(self):
        for (folder, name), place in self._places.items():
            lines = self._lines[folder, name]
            if lines.total() > FILE_OR_CLASS_SAID:
                yield (f"{place}: the class {name} has {lines.total()} lines in {', '.join(sorted(lines))} "
                       f"(about {FILE_OR_CLASS_SAID} is the aim)")


def check_lengths(tidy, path, text, code):
    is_source = path.startswith("src" + os.sep) and path.endswith(CODE)
    for kind, head, line, length in bodies(code):
        if kind == "function" and length > FUNCTION_FAILS:
            tidy.breach(path, line, f"a function of {length} lines (at most {FUNCTION_FAILS})")
        elif kind == "function" and length > FUNCTION_SAID:
            tidy.notes.append(f"{path}:{line}: a function of {length} lines (about {FUNCTION_SAID} is the aim)")
        if is_source:
            tidy.classes.add(path, kind, head, line, length)
    if is_source and (length := text.count("\n")) > FILE_OR_CLASS_SAID:
        tidy.notes.append(f"{path}:1: a file of {length} lines (about {FILE_OR_CLASS_SAID} is the aim)")
    if path.endswith(CODE + (".py", ".sh", ".proto")) or "." not in os.path.basename(path):
        most, table = LINE_LENGTH_OF_TESTS if path.startswith("test") and path.endswith(CODE) else LINE_LENGTH, False
        for number, line in enumerate(text.splitlines(), 1):
            table = "clang-format off" in line or (table and "clang-format on" not in line)  # Tables are wide.
            if len(line) > most and not table:
                tidy.breach(path, number, f"{len(line)} characters (at most {most})")


def check_blanks(tidy, path, text):
    for number, line in enumerate(text.split("\n"), 1):
        if "\t" in line and not path.endswith(".md"):
            tidy.breach(path, number, "a tab")
        if line != line.rstrip():
            tidy.breach(path, number, "blanks at the end")
    if text and (not text.endswith("\n") or text.endswith("\n\n")):
        tidy.breach(path, text.count("\n"), "ends with exactly one newline")


def check_built(tidy, path, builds):
    """A source that no meson.build names is dead. `name + '_fuzz.cc'` in a loop over names counts as naming it."""
    name = os.path.basename(path)
    for text in builds.values():
        words = re.findall(r"'([^'\n]*)'", text)
        for word in words:
            if os.path.basename(word) == name or (
                    word.startswith("_") and name.endswith(word) and name[:-len(word)] in words):
                return
    tidy.breach(path, 1, "is in no meson.build")


def check_mentions(tidy, path, text, documents):
    """What a reader of the repository cannot open must not be pointed at."""
    for number, line in enumerate(text.splitlines(), 1):
        for outside in re.findall(r"(?<![\w.])/(?:work|home|root)/[\w./-]*|\.\./shared\S*", line):
            tidy.breach(path, number, f"{outside} is outside the repository")
        for document in re.findall(r"\b([\w-]+\.md)\b", line):
            if document not in documents:
                tidy.breach(path, number, f"{document} is not in the repository")
    if path.endswith(".md"):
        for target in re.findall(r"\]\(([^)#:\s]+)(?:#[^)]*)?\)", text):
            if not os.path.exists(os.path.join(tidy.root, os.path.dirname(path), target)):
                tidy.breach(path, 1, f"the link to {target} leads nowhere")


def check_facts(tidy, path, text, facts):
    """Comments cite gossip-protocol.md by number: "gossip-protocol facts 2.2 and 2.3", "facts 5.9", "trap 19"."""
    text = re.sub(r"\s*\n\s*(?://+|#)?\s*", " ", text)
    several = r"((?:\d+(?:\.\d+)?(?:, and |, | and |-)?)+)"
    for kind, before in (("section", r"(?:gossip-protocol(?: facts)?(?: sections?)?|\bfacts)"), ("trap", r"\btraps?")):
        for cited in re.findall(f"{before} {several}", text):
            for number in re.findall(r"\d+(?:\.\d+)?", cited):
                if number not in facts[kind]:
                    tidy.breach(path, 1, f"src/swim/gossip-protocol.md has no {kind} {number}")


def facts_of(document):
    return {"section": re.findall(r"(?m)^##+ (\d+(?:\.\d+)?)", document),
            "trap": re.findall(r"(?m)^\| (\d+) \|", document.partition("\n## 9.")[2].partition("\n## ")[0])}


def main(root):
    tidy = Tidy(root)
    paths = list(tidy.files())
    documents = {os.path.basename(p) for p in paths if p.endswith(".md")}
    builds = {p: tidy.read(p) for p in paths if os.path.basename(p) == "meson.build"}
    facts = facts_of(tidy.read("src/swim/gossip-protocol.md"))
    for path in paths:
        text = tidy.read(path)
        check_blanks(tidy, path, text)
        code = without_comments(text) if path.endswith(CODE) else ""
        check_lengths(tidy, path, text, code)
        if not path.endswith("tidy.py"):
            check_mentions(tidy, path, text, documents)
        if path.endswith(CODE):
            check_facts(tidy, path, text, facts)
            check_includes(tidy, path, text)
            check_names(tidy, path, code)
        if path.endswith(".cc"):
            check_built(tidy, path, builds)
    check_sentences(tidy, paths)
    for line in [*tidy.notes, *tidy.classes.notes()]:
        print("note " + line)
    for line in tidy.breaches:
        print(line)
    print(f"{len(paths)} files, {len(tidy.breaches)} breaches")
    return 1 if tidy.breaches else 0


if __name__ == "__main__":
    sys.exit(main(os.path.abspath(sys.argv[1] if len(sys.argv) > 1
                                  else os.path.join(os.path.dirname(__file__), "..", ".."))))
