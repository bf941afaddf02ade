"""Removes from an answer what differs between two runs, builds, hosts or versions of HAProxy."""
import re

AGE = r"(?:\d+(?:ms|s|m))+"
EVENT_TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"
# Timing decides which other events occur, and in which order.
STEADY_EVENTS = "(?:control socket listens|sidecar started|task started|member joined|backend found in etcd)"
JSON_FIELDS = r'(?:[^"{}]|"(?:[^"\\]|\\.)*")*'
VARYING_NUMBERS = """age_ms answered_ms commands compared_ms counting_id elapsed_ms highest next pid reconnects
    replacements up_ms uptime_ms""".split()
VARYING_METRICS = r"""process_\w+ \w+_seconds_(?:bucket|sum|count) \w+_timestamp_seconds shoal_accept_queue_highest
    shoal_gossip_(?:health_score|\w+_total) shoal_haproxy_(?:commands|reconnects|restarts_observed)_total""".split()
VARYING_COLUMNS = {"ANSWERED": f"{AGE} ago", "HAPROXY": r"\d\S+", "PID": r"\d+", "RECONCILED": AGE,
                   "RTT": r"-|[\d.]+ms", "SENT": r"\d+"}

# Each row has a pattern for the questions that it applies to, a pattern for the answer, and the replacement.
MASKS = [
    ("", rf'("(?:{"|".join(VARYING_NUMBERS)})":)\d+', r"\1<n>"),
    ("", r'("version":)\d{13}', r"\1<n>"),  # The version of a rule is the time at which it was set.
    ("", r'(shoal |"version":"|version="|`haproxy -c` of )\d+\.\d+\.\d+[^\s"]*', r"\1<version>"),
    ("", r"\b(shoal-[\w-]+-)[0-9a-z]{8}\b(?!-)", r"\1<start>"),
    ("events|explain", rf"^{EVENT_TIME} \w+ (?!{STEADY_EVENTS} ).*\n", ""),
    ("events|explain", rf'^{{"time":"{EVENT_TIME}","level":"\w+","event":(?!"{STEADY_EVENTS}").*\n', ""),
    ("events|explain", rf',?{{"time":"{EVENT_TIME}","level":"\w+","event":(?!"{STEADY_EVENTS}"){JSON_FIELDS}}}', ""),
    ("events|explain", r'(?<="events":\[),', ""),
    ("events|explain", EVENT_TIME, "<time>"),
    ("status", r"(process +|, peak )\d+", r"\1<n>"),
    ("status", f", up {AGE}", ", up <age>"),
    ("members", r'"rtt_us":[1-9]\d*,', ""),  # Another member has this field only once it has been probed.
    ("members", r"(,rules=.)\S+", r"\1<digest>"),
    ("metrics", rf"^((?:{'|'.join(VARYING_METRICS)})(?:{{.*}})?) \S+$", r"\1 <n>"),
    # A rollout reports its progress each second, for as long as a step happens to take.
    ("rollout", r'^({"event":"progress".*|.*% +new .*; old .* requests: (?!passed).*)\n', ""),
    ("rollout", r"^ \d:\d\d ", " <m:ss> "),
    ("keygen", r"[\w+/]{43}=", "<key>"),
    ("shoal (-v|(--)?version)", r"^(compiler|architecture|commit|build id|tls): .*", r"\1: <build>"),
    ("shoal version", r'"(compiler|architecture|commit|build_id|tls)":"[^"]*"', r'"\1":"<build>"'),
    ("config print", r"(<dir>\S*) +#", r"\1  #"),
    # The page is src/admin/page.html, which has its own tests. Its policy has the digests of its script and style.
    ("GET /$", r"(?is)\A<!doctype html>.*", "<page>"),
    ("", r"'sha256-[\w+/]{43}='", "'sha256-<digest>'"),
]

# Members are listed in the order in which they were heard of, or have answered. Each row has a pattern for the
# questions, a pattern for one member's item, and the text between two items.
UNORDERED = [
    ("members", r"^\S+ +127\.0\.0\.1:.*", "\n"),
    ("members", r'{"name":"[^"]*","addr":.*?}}}', ","),
    ("keys", r'{"node":"[^"]*","message":"[^"]*"}', ","),
    ("keys", r"^shoal: [\w-]+: Keyring.*", "\n"),
]


def with_masked_columns(text):
    """Masks the cells of VARYING_COLUMNS. Such a table also loses its padding, which depends on those cells."""
    lines, header = [], []
    for line in text.split("\n"):
        cells = re.split("  +", line)
        if line.isupper() and VARYING_COLUMNS.keys() & cells:
            header = cells
        elif len(cells) != len(header):
            header = []
        lines.append("  ".join(map(masked_cell, header, cells)) if header else line)
    return "\n".join(lines)


def masked_cell(column, cell):
    return f"<{column.lower()}>" if column in VARYING_COLUMNS and re.fullmatch(VARYING_COLUMNS[column], cell) else cell


def with_sorted_items(text, item, separator):
    return re.sub(f"{item}(?:{separator}{item})+",
                  lambda items: separator.join(sorted(re.findall(item, items[0], re.M))), text, flags=re.M)


def masked(question, text, placeholders):
    """`placeholders` has the test's folder and ports, each under the name that replaces it."""
    text = with_masked_columns(text.replace(placeholders["<dir>"], "<dir>"))
    for questions, pattern, replacement in MASKS:
        if re.search(questions, question):
            text = re.sub(pattern, replacement, text, flags=re.M)
    # Ports come after the masks, because a process id or a time may be the same number as a port.
    names = {value: name for name, value in placeholders.items()}
    text = re.sub(r"\b\d{5}\b", lambda number: names.get(number[0], number[0]), text)
    for questions, item, separator in UNORDERED:
        if re.search(questions, question):
            text = with_sorted_items(text, item, separator)
    return text
