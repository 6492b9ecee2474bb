# SPDX-License-Identifier: Apache-2.0
"""Rates and latencies over the number of connections, as an SVG."""

import math
from pathlib import Path

from size_plot import COLOURS, HEIGHT, LEFT, TOP, line, machine, text

WIDTH = 270
STORE_COLOURS = {"ballast": COLOURS[0], "minio": COLOURS[-1]}
Curves = dict[str, list[tuple[int, float]]]  # by store


def ticks_of(values: list[float], logarithmic: bool) -> list[float]:
    if logarithmic:
        return [10 ** power for power in range(math.floor(math.log10(min(values))), int(math.log10(max(values))) + 2)]
    most = max(*values, 1)
    step = next(step for power in range(-1, 9) for digit in (1, 2, 5) if (step := digit * 10 ** power) * 6 >= most)
    return [step * number for number in range(math.ceil(most / step) + 1)]


def panel(left: int, title: str, curves: Curves) -> list[str]:
    """Latencies have a logarithmic axis, and rates a linear one from zero."""
    logarithmic = title.endswith(", ms")
    counts = sorted({count for points in curves.values() for count, _ in points})
    ticks = ticks_of([value for points in curves.values() for _, value in points], logarithmic)

    def x_of(count: int) -> float:
        return left + WIDTH * math.log2(count / counts[0]) / max(1, math.log2(counts[-1] / counts[0]))

    def y_of(value: float) -> float:
        share = math.log(value / ticks[0], ticks[-1] / ticks[0]) if logarithmic else value / ticks[-1]
        return float(TOP + HEIGHT * (1 - share))

    parts = [text(left + WIDTH / 2, TOP - 12, title, size=14), text(left + WIDTH / 2, TOP + HEIGHT + 42, "connections")]
    for tick in ticks:
        parts += [line([(left, y_of(tick)), (left + WIDTH, y_of(tick))], "#ccc"),
                  text(left - 8, y_of(tick) + 4, f"{tick:,.7g}", "end")]
    parts += [text(x_of(count), TOP + HEIGHT + 20, f"{count:,}") for count in counts]
    for store, points in curves.items():
        places = [(x_of(count), y_of(value)) for count, value in sorted(points)]
        parts.append(line(places, STORE_COLOURS[store], 2.5))
        parts += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3.5" fill="{STORE_COLOURS[store]}"/>' for x, y in places]
    return parts


def draw(path: Path, title: str, panels: dict[str, Curves]) -> None:
    width, height = len(panels) * (LEFT + WIDTH) + 30, TOP + HEIGHT + 90
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" font-family="sans-serif" '
             f'fill="#222"><rect width="{width}" height="{height}" fill="white"/>',
             text(width / 2, 24, title, size=18), text(width / 2, 43, machine())]
    for number, (name, curves) in enumerate(panels.items()):
        parts += panel(LEFT + number * (LEFT + WIDTH), name, curves)
    stores = list(next(iter(panels.values())))
    for number, store in enumerate(stores):
        x = width / 2 + 130 * (number - len(stores) / 2)
        parts += [line([(x, height - 20), (x + 30, height - 20)], STORE_COLOURS[store], 3),
                  text(x + 38, height - 16, store, "start", 13)]
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join([*parts, "</svg>"]) + "\n")
