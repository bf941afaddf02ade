"""Finds the code in src/ that decides by a sentence, which breaks silently when somebody rewords the sentence.

A sentence is a literal with several words, a constant that holds one, or a variable that is set from either. It must
not be compared, or be given to a search. A search is one of SEARCHES, or a function or lambda that hands its parameter
to one, such as `says(word)`. In a variable with one of the names in MESSAGES, even one word must not be searched for.
"""
import re

# These files and folders below src/ may match sentences.
MAY_MATCH = {
    # Readers of other programs' output.
    "haproxy/": "reads HAProxy's responses and configuration",
    "admin/blockers.cc": "reads etcd's errors",
    "app/haproxy/file_check.cc": "reads the output of `haproxy -c`",
    "app/haproxy/haproxy_program.cc": "reads the output of `haproxy -vv`",
    "app/proxy/haproxy/publisher.cc": "reads HAProxy's responses",
    "app/task/state_watch.cc": "reads the header of SQLite's files",
    "certificates/acme/lego_output.cc": "reads lego's output",
    "certificates/acme/retry_after.cc": "reads lego's output",
    "certificates/certificate_intake.cc": "reads HAProxy's responses",
    "config/toml_loader.cc": "reads toml++'s errors",
    "etcd/client.cc": "reads etcd's errors",
    "gossip/seed_hint.h": "reads the error of a join, for which memberlist's protocol has only text",
    "keeper/routine_lines.cc": "reads HAProxy's log",
    "sidecar/runtime/health_checks.cc": "reads HAProxy's results of health checks",
    "status/shares/share_report.cc": "reads the options of HAProxy's servers",
    # Parsers of formats whose keywords have several words.
    "app/doctor/patch_inputs.cc": "parses haproxy.cfg",
    "app/proxy/haproxy/https_sources.cc": "parses the template that a released version has written",
    "app/proxy/haproxy/lost_files.cc": "finds a `stats socket` line in haproxy.cfg",
    "config/runtime_socket.cc": "parses a `stats socket` line",
    "config/words.cc": "parses a value according to its setting's unit",
    "proxy/listeners.cc": "parses haproxy.cfg",
    "route/route_map.cc": "parses the header and footer of the map file",
    "status/haproxy_file/file_log.cc": "parses haproxy.cfg",
    "trust/ledger.cc": "parses the header and footer of the file of tokens",
    "config/audience.cc": "rewords a message for its reader, and nothing but that wording depends on it",
    "admin/local_story.cc": "retells log lines by their stable names, and nothing but the log depends on it",
}

# mark() replaces each literal with one of these three.
SENTENCE, WORD, OTHER = '"S"', '"W"', '""'
SEARCHES = "r?find|starts_with|ends_with|contains|compare|strn?(?:case)?cmp|str(?:case)?str|memcmp|memmem"
MESSAGES = "message|reason|reason_text|error|refusal|warning|advice|fix|hint|seen|matters|why|trouble|fault"
ARGUMENT = r"(?:[^(),;]|\([^();]*\))*"
CONVERSION = r"\s*(?:std::string(?:_view)?[({])?"


def mark(literal):
    """Classifies a literal, given with its quotes. The punctuation between two clauses counts as a sentence. Words in
    capitals do not, since they are the labels of formats such as PEM."""
    if re.search(r"""[a-z][`'.,:;]? [`(-]*[A-Za-z]|[A-Z] [a-z]|^"; """, literal):
        return SENTENCE
    return WORD if re.search(r"[a-z]{2}|;", literal) else OTHER


def constants_in(code):
    definitions = re.findall(r"\b(k[A-Z]\w*)(?:\[\w*\])?\s*(?:=(?!=)|\{)([^;]*);", code)
    return {name for name, value in definitions if SENTENCE in value}


def searches_in(code):
    """Returns (name, position of the parameter) for each function or lambda that searches for its parameter."""
    found = set()
    heads = r"(?:\bbool (\w+)|\b(\w+) = \[[^\]]*\])\(([^()]*)\)[\w\s>-]*\{(?=([^}]*))"
    for function, closure, parameters, body in re.findall(heads, code):
        for position, parameter in enumerate(parameters.split(",")):
            name = re.search(r"(?:string_view|string|char|auto)[\s*&]+(?:const )?(\w+)\s*$", parameter)
            if name and re.search(rf"\b(?:{SEARCHES})\((?:\w+, )?{name[1]}[,)]|[=!]= {name[1]}\b(?![.(\[])", body):
                found.add((function or closure, position))
    return found


def matching_lines(code, constants, searches, classes):
    """`classes` tells a class's constant from an enum's value with the same name."""
    names = constants & set(re.findall(r"\w+", code))
    scopes = "|".join(["[a-z_]+", *classes & set(re.findall(r"(\w+)::k", code))])

    def any_sentence():
        return "(?:" + "|".join([SENTENCE, *(rf"(?<![\w.>:])(?:(?:{scopes})::)*{name}\b" for name in names)]) + ")"
    names |= set(re.findall(rf"(?:string|string_view|auto|char\*)&? (?:const )?(\w+) = {any_sentence()}(?:sv)?;", code))
    names |= set(re.findall(rf"for \([^:;]*(?:::[^:;]*)?\b(\w+) : (?:\{{[^{{}};]*)?{any_sentence()}", code))
    sentence = any_sentence()
    expressions = [
        rf"(?:\.|->)(?:{SEARCHES})\({CONVERSION}{sentence}",
        rf"(?:(?<![.>])\b(?:{SEARCHES})|\.compare)\((?:{ARGUMENT},)*{CONVERSION}{sentence}",
        rf"[=!]={CONVERSION}{sentence}|{sentence}(?:sv)?\s*[=!]=",
        rf"(?:\b|_)(?:{MESSAGES})_?(?:\(\))?(?:\.view\(\))?(?:\.|->)(?:{SEARCHES})\({WORD}",
        rf"\b(?:{SEARCHES})\([\w.>()-]*(?:{MESSAGES})_?, {WORD}",
        *(rf"\b{name}\((?:{ARGUMENT},){{{position}}}{CONVERSION}{sentence}" for name, position in searches
          if f"{name}(" in code)]
    return sorted({code.count("\n", 0, found.end()) + 1 for each in expressions for found in re.finditer(each, code)})


def matches(sources):
    """Yields (path, line) for each breach. `sources` maps each path to its included paths and its marked code. What a
    header or its .cc file defines counts in every file that includes the header, directly or not."""
    constants = {path: constants_in(code) for path, (_, code) in sources.items()}
    searches = {path: searches_in(code) for path, (_, code) in sources.items()}
    classes = {name for _, code in sources.values() for name in re.findall(r"(?<!enum )(?:class|struct) (\w+)", code)}
    for path, (_, code) in sources.items():
        if path.removeprefix("src/").startswith(tuple(MAY_MATCH)):
            continue
        seen, waiting = {path}, [path]
        while waiting:
            more = (sources[waiting.pop()][0] & sources.keys()) - seen
            seen |= more
            waiting += more
        bodies = {re.sub(r"\.h$", ".cc", each) for each in seen} & sources.keys()
        lines = matching_lines(code, set().union(*(constants[each] for each in seen)),
                               set().union(*(searches[each] for each in seen | bodies)), classes)
        yield from ((path, line) for line in lines)
