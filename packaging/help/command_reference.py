"""Makes the manual's page of commands from the program's table of commands and from the help of each."""
import re
from collections import Counter

HEAD = """\
# Commands

`shoal help COMMAND` prints the same text as this page, which `packaging/help/generate` makes from the program.
"""
SETTINGS_NOTE = "Its other flags are listed among the [settings](settings.md)."
# These paragraphs close the help of many commands. The page has them once, under this heading.
COMMON_HEADING = "General flags"
COMMON_STARTS = ("General flags:", "By default the command finds", "On a host without shoal")


def fenced(paragraphs: list[str]) -> str:
    return "```text\n" + "\n\n".join(paragraphs) + "\n```"


def lists_settings(paragraph: str) -> bool:
    """Returns true if this paragraph of a command's help lists settings, as its indented "Default:" lines show."""
    return re.search(r"(?m)^ {40}Default: ", paragraph) is not None


def common_paragraphs(helps: list[str]) -> list[str]:
    """Returns the most frequent wording of each common paragraph. A command with another wording keeps its own."""
    counts = Counter(paragraph for text in helps for paragraph in text.strip().split("\n\n"))
    return [next(text for text, _ in counts.most_common() if text.startswith(start)) for start in COMMON_STARTS]


def section(title: str, help_text: str, common: list[str]) -> list[str]:
    paragraphs = help_text.strip().split("\n\n")
    for index, paragraph in enumerate(paragraphs):
        if lists_settings(paragraph):
            return [f"## {title}", fenced(paragraphs[:index]), SETTINGS_NOTE]
    parts = [f"## {title}", fenced([paragraph for paragraph in paragraphs if paragraph not in common])]
    general_flags, _, from_another_host = common
    if general_flags in paragraphs:
        where = ", and also works on a host without shoal" if from_another_host in paragraphs else ""
        parts.append(f"The command takes the [general flags](#{anchor(COMMON_HEADING)}){where}.")
    return parts


def anchor(title: str) -> str:
    return title.lower().replace(",", "").replace(" ", "-")


def markdown(summaries: dict[str, str], helps: dict[str, str]) -> str:
    """Both arguments have the commands' names as keys. Commands with the same help share a section."""
    titles = {text: "shoal " + ", ".join(name for name in helps if helps[name] == text) for text in helps.values()}
    rows = [f"| [`shoal {name}`](#{anchor(titles[helps[name]])}) | {summary} |" for name, summary in summaries.items()]
    common = common_paragraphs(list(titles))
    parts = [HEAD.strip(), "\n".join(["| Command | Use it to |", "|---|---|", *rows])]
    for text, title in titles.items():
        parts += section(title, text, common)
    parts += [f"## {COMMON_HEADING}", "Each section above says whether these apply to its command.", fenced(common)]
    return "\n\n".join(parts) + "\n"
