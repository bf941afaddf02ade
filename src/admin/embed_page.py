#!/usr/bin/python3
"""Writes the status page as C++: embed_page.py PAGE.HTML PAGE.CC

The output includes a Content-Security-Policy that allows only the page's own scripts and styles, identified by their
hashes."""
import base64
import hashlib
import re
import sys


def sources(page: str, tag: str) -> str:
    """Returns the policy's source list for `tag`, with one hash for the content of each such element."""
    texts = re.findall(rf"<{tag}>(.*?)</{tag}>", page, re.S)
    hashes = [base64.b64encode(hashlib.sha256(text.encode()).digest()).decode() for text in texts]
    return " ".join(f"'sha256-{found}'" for found in hashes)


def main(source: str, output: str) -> None:
    with open(source, encoding="utf-8", newline="") as file:
        page = file.read()
    policy = (f"default-src 'none'; script-src {sources(page, 'script')}; style-src {sources(page, 'style')}; "
              "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
    with open(output, "w", encoding="utf-8") as file:
        file.write(f'''#include "admin/page.h"

namespace shoal::admin {{

std::string_view page() {{ return R"page({page})page"; }}
std::string_view page_policy() {{ return "{policy}"; }}

}}  // namespace shoal::admin
''')


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])
