# SPDX-License-Identifier: Apache-2.0
"""Types of command-line options."""

import argparse
from typing import Callable, Collection


def names_of(choices: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if not set(text.split(",")) <= set(choices):
            raise argparse.ArgumentTypeError(f"expected some of {','.join(choices)}")
        return text.split(",")
    return parse
