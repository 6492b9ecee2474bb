# SPDX-License-Identifier: Apache-2.0
"""The results of one part of ./dev bench scale."""

import statistics

MIB = 1 << 20


def format_number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def format_values(values: list[float]) -> str:
    spread = f" ({format_number(min(values))}-{format_number(max(values))})" if len(values) > 1 else ""
    return format_number(statistics.median(values)) + spread if values else ""


class Report:
    """Prints each value at once, so that an interrupted run is still useful, and a table of all at the end."""

    def __init__(self, part: str) -> None:
        self.part = part
        self.rows: dict[str, dict[str, list[float]]] = {}

    def add(self, store: str, row: str, *values: float) -> None:
        self.rows.setdefault(row, {}).setdefault(store, []).extend(values)
        print(f"{self.part}: {store}: {row}: {format_values(list(values))}", flush=True)

    def median(self, store: str, row: str) -> float:
        return statistics.median(self.rows[row][store])

    def print_table(self) -> None:
        """Medians (min-max), and the ratios of Ballast's median to those of the other stores."""
        stores = list(dict.fromkeys(store for cells in self.rows.values() for store in cells))
        others = [store for store in stores if store != "ballast" and "ballast" in stores]
        heading = [self.part, *stores, *(f"ratio to {store}" for store in others)]
        print(f"\n| {' | '.join(heading)} |\n{'|---' * len(heading)}|")
        for row, cells in self.rows.items():
            ratios = [format_number(self.median("ballast", row) / self.median(store, row))
                      if "ballast" in cells and store in cells and self.median(store, row) else "" for store in others]
            print(f"| {' | '.join([row, *(format_values(cells.get(store, [])) for store in stores), *ratios])} |")
        print(flush=True)
