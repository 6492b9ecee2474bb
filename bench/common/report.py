# SPDX-License-Identifier: Apache-2.0
"""The results of one part of a benchmark that compares stores."""

import statistics
import sys

MIB = 1 << 20


def format_number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def format_values(values: list[float]) -> str:
    spread = f" ({format_number(min(values))}-{format_number(max(values))})" if len(values) > 1 else ""
    return format_number(statistics.median(values)) + spread if values else ""


def print_markdown(heading: list[str], rows: list[list[str]]) -> None:
    """Prints nothing if there are no rows."""
    if rows:
        lines = [f"| {' | '.join(cells)} |" for cells in (heading, *rows)]
        print("", lines[0], "|---" * len(heading) + "|", *lines[1:], "", sep="\n", flush=True)


class Report:
    """Logs each value at once, so that an interrupted run is still useful, and prints a table of all at the end."""

    def __init__(self, part: str) -> None:
        self.part = part
        self.rows: dict[str, dict[str, list[float]]] = {}

    def add(self, store: str, row: str, *values: float) -> None:
        self.rows.setdefault(row, {}).setdefault(store, []).extend(values)
        print(f"{self.part}: {store}: {row}: {format_values(list(values))}", file=sys.stderr, flush=True)

    def median(self, store: str, row: str) -> float:
        return statistics.median(self.rows[row][store])

    def ratio(self, store: str, row: str) -> str:
        """Of Ballast's median to that of `store`; empty if either is missing."""
        if not {"ballast", store} <= set(self.rows.get(row, {})) or not self.median(store, row):
            return ""
        ratio = self.median("ballast", row) / self.median(store, row)
        return f"{ratio:.2f}" if 0.1 <= ratio < 10 else format_number(ratio)

    def print_table(self, title: str = "") -> None:
        """Medians (min-max), and the ratios to the other stores."""
        stores = list(dict.fromkeys(store for cells in self.rows.values() for store in cells))
        others = [store for store in stores if store != "ballast" and "ballast" in stores]
        print_markdown([title or self.part, *stores, *(f"ratio to {store}" for store in others)],
                       [[row, *(format_values(cells.get(store, [])) for store in stores),
                         *(self.ratio(store, row) for store in others)] for row, cells in self.rows.items()])
