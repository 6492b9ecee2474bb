# SPDX-License-Identifier: Apache-2.0
"""The code blocks that a page marks for a test with a word after the language, as in ```sh tutorial."""

import re
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]


def marked(page, word):
    """The blocks of that page that have the word, joined. Tests read nothing else of a page."""
    blocks = re.findall(rf"^```\w+ {re.escape(word)}\n(.*?)^```$", (TOP / page).read_text(), re.M | re.S)
    assert blocks, f"{page} has no block marked {word}"
    return "".join(blocks)
