"""Masks the parts of shoal's output that vary between runs, builds, hosts or HAProxy versions, so that the output can
be compared with a recording. A "question" is the command line or HTTP request that produced the output."""
import re

AGE = r"(?:\d+(?:ms|s|m))+"
EVENT_TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"
# Only these log events are kept, because the presence and order of the others depend on timing.
STEADY_EVENTS = "(?:control socket listens|sidecar started|task started|member joined|backend found in etcd)"
JSON_FIELDS = r'(?:[^"{}]|"(?:[^"\\]|\\.)*")*'
VARYING_NUMBERS = """age_ms answered_ms commands compared_ms counting_id elapsed_ms highest next pid reconnects
    replacements since_ms up_ms uptime_ms""".split()
VARYING_METRICS = r"""process_\w+ \w+_seconds_(?:bucket|sum|count) \w+_timestamp_seconds shoal_accept_queue_highest
    shoal_proxy_memory_\w+
    shoal_gossip_(?:health_score|\w+_total) shoal_haproxy_(?:commands|reconnects|restarts_observed)_total""".split()
VARYING_COLUMNS = {"ANSWERED": f"{AGE} ago", "FOR": AGE, "HAPROXY": r"\d\S+", "PID": r"\d+", "RECONCILED": AGE,
                   "RTT": r"-|[\d.]+ms", "SENT": r"\d+"}

# Each row is (pattern that selects questions, pattern to find in their output, replacement).
MASKS = [
    ("", rf'("(?:{"|".join(VARYING_NUMBERS)})":)\d+', r"\1<n>"),
    ("", r'("version":)\d{13}', r"\1<n>"),  # A traffic rule's version is the timestamp at which it was set.
    ("", r'(shoal |"version":"|version="|`haproxy -c` of )\d+\.\d+\.\d+[^\s"]*', r"\1<version>"),
    ("", r"\b(shoal-[\w-]+-)[0-9a-z]{8}\b(?!-)", r"\1<start>"),
    ("events|explain", rf"^{EVENT_TIME} \w+ (?!{STEADY_EVENTS} ).*\n", ""),
    ("events|explain", rf'^{{"time":"{EVENT_TIME}","level":"\w+","event":(?!"{STEADY_EVENTS}").*\n', ""),
    ("events|explain", rf',?{{"time":"{EVENT_TIME}","level":"\w+","event":(?!"{STEADY_EVENTS}"){JSON_FIELDS}}}', ""),
    ("events|explain", r'(?<="events":\[),', ""),
    ("events|explain", EVENT_TIME, "<time>"),
    ("status", r"(process +|, peak )\d+", r"\1<n>"),
    ("status", f", up {AGE}", ", up <age>"),
    ("explain|doctor", rf"(has been [a-z ]+ for |^  since   ){AGE}", r"\1<age>"),
    ("members", r'"rtt_us":[1-9]\d*,', ""),  # This field appears only after the member has been probed.
    ("members", r"(,rules=.)\S+", r"\1<digest>"),
    ("metrics", rf"^((?:{'|'.join(VARYING_METRICS)})(?:{{.*}})?) \S+$", r"\1 <n>"),
    # A rollout prints its progress every second, so the number of these lines varies.
    ("rollout", r'^({"event":"progress".*|.*% +new .*; old .* requests: (?!passed).*)\n', ""),
    ("rollout", r"^ \d:\d\d ", " <m:ss> "),
    ("keygen", r"[\w+/]{43}=", "<key>"),
    ("shoal (-v|(--)?version)", r"^(compiler|architecture|commit|build id|tls): .*", r"\1: <build>"),
    ("shoal version", r'"(compiler|architecture|commit|build_id|tls)":"[^"]*"', r'"\1":"<build>"'),
    ("config print", r"(<dir>\S*) +#", r"\1  #"),
    # Mask the whole status page, src/admin/page.html, because it has its own tests. Also mask the hashes of its script
    # and style, which appear in the Content-Security-Policy header.
    ("GET /$", r"(?is)\A<!doctype html>.*", "<page>"),
    ("", r"'sha256-[\w+/]{43}='", "'sha256-<digest>'"),
]

# These lists are sorted before the comparison, because shoal lists members in the order in which they joined or
# responded. Each row is (pattern that selects questions, pattern for one list item, separator between items).
UNORDERED = [
    ("members", r"^\S+ +127\.0\.0\.1:.*", "\n"),
    ("members", r'{"name":"[^"]*","addr":.*?}}}', ","),
    ("keys", r'{"node":"[^"]*","message":"[^"]*"}', ","),
    ("keys", r"^shoal: [\w-]+: Keyring.*", "\n"),
]


def with_masked_columns(text):
    """Masks the table cells in VARYING_COLUMNS. It also removes those tables' padding, which depends on the cells."""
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
    """Returns `text` with its varying parts masked. `placeholders` maps names such as "<dir>" to the test's actual
    directory and ports."""
    text = with_masked_columns(text.replace(placeholders["<dir>"], "<dir>"))
    for questions, pattern, replacement in MASKS:
        if re.search(questions, question):
            text = re.sub(pattern, replacement, text, flags=re.M)
    # Replace ports only after applying MASKS, because a PID or a duration may happen to equal a port number.
    names = {value: name for name, value in placeholders.items()}
    text = re.sub(r"\b\d{5}\b", lambda number: names.get(number[0], number[0]), text)
    for questions, item, separator in UNORDERED:
        if re.search(questions, question):
            text = with_sorted_items(text, item, separator)
    return text
