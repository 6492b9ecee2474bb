# SPDX-License-Identifier: Apache-2.0
"""Draws the results of ./dev bench erasure as ratios to MinIO."""

from pathlib import Path

from report import Report
from size_plot import machine

BLUE, GREY = "#0b5cad", "#666666"


def plot(report: Report, path: Path) -> None:
    """A bar for the ratio of the medians of each rate, and a line for the range of the rounds' ratios."""
    from matplotlib import figure, rcParams

    rcParams["svg.fonttype"] = "none"
    rows = [row for row in report.rows if row.endswith("/s")]
    chart = figure.Figure(figsize=(8, 0.32 * len(rows) + 1.2), layout="constrained")
    axes = chart.subplots()
    for place, row in enumerate(rows):
        ratio = report.median("ballast", row) / report.median("minio", row)
        rounds = [ours / theirs for ours, theirs in zip(report.rows[row]["ballast"], report.rows[row]["minio"])]
        axes.barh(place, ratio, height=0.65, color=BLUE)
        axes.plot([min(rounds), max(rounds)], [place, place], color="black", linewidth=1)
        axes.annotate(f"{ratio:.1f}", (max(ratio, *rounds), place), (4, 0), textcoords="offset points", va="center")
    axes.axvline(1, color=GREY, linestyle="--", linewidth=1)
    axes.set_yticks(range(len(rows)), [row.rpartition(",")[0] for row in rows])
    axes.invert_yaxis()
    axes.margins(x=0.1)
    axes.set_xlabel(f"Ballast's rate as a multiple of MinIO's\n{machine()}")
    axes.spines[["top", "right"]].set_visible(False)
    chart.savefig(path, metadata={"Date": None})
