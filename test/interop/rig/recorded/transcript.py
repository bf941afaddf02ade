"""Reads and writes the transcripts in test/vectors/recorded. The README.md there describes their format."""
import dataclasses
import re

QUESTION = re.compile(r"([\w:-]*)([$>]) (.*)")
READING_COMMANDS = "doctor events explain health members routes servers status wait".split()


@dataclasses.dataclass
class Entry:
    """A question (a command or HTTP request) with its expected output. `preamble` holds the comments and empty lines
    that precede it."""
    preamble: list
    target: str
    is_http: bool
    text: str
    answer: list

    @property
    def question(self):
        return f"{self.target}{'>' if self.is_http else '$'} {self.text}"

    @property
    def only_reads(self):
        """Returns true if the entry only queries a running shoal process, so that it is safe to repeat."""
        if self.is_http:
            return self.text.startswith("GET ")
        reading = rf"shoal (({'|'.join(READING_COMMANDS)}|keys list)\b(?!.*--remove).*|share( \w+)?( -o json)?)"
        return bool(self.target and re.fullmatch(reading, self.text))


def parse(text):
    entries, preamble = [], []
    for line in text.splitlines():
        if question := QUESTION.fullmatch(line):
            # Consecutive questions with no output between them share the output that follows the last of them.
            answer = entries[-1].answer if entries and not entries[-1].answer else []
            entries.append(Entry(preamble, question[1], question[2] == ">", question[3], answer))
            preamble = []
        elif not line or line.startswith("#"):
            preamble.append(line)
        else:
            entries[-1].answer.append(line)
    return entries


def to_text(entries):
    lines = []
    for entry, following in zip(entries, [*entries[1:], None]):
        lines += [*entry.preamble, entry.question]
        if following is None or following.preamble or following.answer != entry.answer:
            lines += entry.answer
    return "\n".join(lines) + "\n"


def quoted(mark, output):
    """Returns the lines of `output`, each prefixed with `mark`. In a JSON array, each object begins a continuation line
    that is prefixed with "+"."""
    lines = []
    for line in output.removesuffix("\n").split("\n") if output else []:
        first, *rest = re.split(r'(?<=[\[,])(?={")', line)
        lines += [f"{mark} {first}" if first else mark, *(f"+ {part}" for part in rest)]
    return lines
