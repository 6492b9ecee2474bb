# SPDX-License-Identifier: Apache-2.0
"""Throughput over object size as an SVG: a panel for puts and one for gets, log axes."""

import datetime
import math
import os
import re
from pathlib import Path

WIDTH, HEIGHT, LEFT, TOP, GAP = 400, 300, 70, 80, 60  # of one panel, and around it
COLOURS = ("#0b5cad", "#5aa9e6", "#c8500a")  # told apart without red and green, too
UNITS = ((1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"))


def machine():
    """Its processors and memory."""
    model = re.search(r"^model name\s*: (.*)$", Path("/proc/cpuinfo").read_text(), re.M)
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / (1 << 30)
    return f"{os.cpu_count()} x {model[1] if model else os.uname().machine}, {memory:.0f} GiB"


def text(x, y, words, anchor="middle", size=12, more=""):
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" font-size="{size}"{more}>{words}</text>'


def line(points, colour, width=1):
    return (f'<polyline points="{" ".join(f"{x:.1f},{y:.1f}" for x, y in points)}" fill="none" '
            f'stroke="{colour}" stroke-width="{width}"/>')


def panel(left, title, sides, low, high):
    """`low` and `high` are powers of ten of MiB/s."""
    sizes = [size for size, _ in next(iter(sides.values()))]
    span = max(1, math.log2(sizes[-1] / sizes[0]))

    def x_of(size):
        return left + WIDTH * math.log2(size / sizes[0]) / span

    def y_of(rate):
        return TOP + HEIGHT * (high - math.log10(rate)) / (high - low)
    parts = [text(left + WIDTH / 2, TOP - 12, title, size=14),
             text(left + WIDTH / 2, TOP + HEIGHT + 42, "object size")]
    for power in range(low, high + 1):
        y = y_of(10 ** power)
        parts += [line([(left, y), (left + WIDTH, y)], "#ccc"),
                  text(left - 8, y + 4, f"{10 ** power:g}", "end")]
    for size in sizes[::2]:
        unit, name = next(one for one in UNITS if size >= one[0])
        parts += [line([(x_of(size), TOP), (x_of(size), TOP + HEIGHT)], "#eee"),
                  text(x_of(size), TOP + HEIGHT + 20, f"{size // unit} {name}")]
    for colour, points in zip(COLOURS, sides.values()):
        places = [(x_of(size), y_of(rate)) for size, rate in points]
        parts.append(line(places, colour, 2.5))
        parts += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3.5" fill="{colour}"/>' for x, y in places]
    return parts


def draw(path, operations):
    """operations: {"put": {side: [(bytes, MiB/s), ..]}, "get": ..}, of the same sides and sizes."""
    rates = [rate for sides in operations.values() for points in sides.values() for _, rate in points]
    low, high = math.floor(math.log10(min(rates))), math.ceil(math.log10(max(rates)))
    width = 2 * (LEFT + WIDTH) + GAP
    height = TOP + HEIGHT + 90
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" '
             'font-family="sans-serif" fill="#222">',
             f'<rect width="{width}" height="{height}" fill="white"/>',
             text(width / 2, 26, "Throughput over object size, two copies on tmpfs", size=18),
             text(width / 2, 46, f"{datetime.date.today()}, {machine()}"),
             text(18, TOP + HEIGHT / 2, "MiB/s",
                  more=f' transform="rotate(-90 18 {TOP + HEIGHT / 2:.0f})"')]
    for number, (operation, sides) in enumerate(operations.items()):
        parts += panel(LEFT + number * (LEFT + WIDTH), operation, sides, low, max(high, low + 1))
    names = list(next(iter(operations.values())))
    for number, (colour, name) in enumerate(zip(COLOURS, names)):
        x = width / 2 + 190 * (number - len(names) / 2)
        parts += [line([(x, height - 20), (x + 30, height - 20)], colour, 3),
                  text(x + 38, height - 16, name, "start", 13)]
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join([*parts, "</svg>"]) + "\n")
