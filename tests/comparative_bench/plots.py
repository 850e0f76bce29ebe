"""Draws the figures of one unit as bars: the median of the rounds, with a line from the least to the most."""
import pathlib
import statistics

import matplotlib
import matplotlib.figure
from results import Figure, rounded

COLOURS = {"Flotilla": "#0b6bcb", "Kafka": "#6b7280", "NATS": "#d9a441"}
BAR_HEIGHT = 0.27


def draw(figures: list[Figure], title: str, path: pathlib.Path) -> None:
    figures = [figure for figure in figures if len(figure.values.keys() & COLOURS.keys()) > 1]
    if not figures:
        return
    picture = matplotlib.figure.Figure(figsize=(9, 1 + 0.55 * len(figures)), layout="constrained")
    axes = picture.subplots()
    for place, (system, colour) in enumerate(COLOURS.items()):
        rows = {row + (place - 1) * BAR_HEIGHT: figure.values[system]
                for row, figure in enumerate(figures) if system in figure.values}
        if rows:
            axes.barh(list(rows), list(map(statistics.median, rows.values())), BAR_HEIGHT, color=colour, label=system)
        for height, values in rows.items():
            axes.hlines(height, min(values), max(values), color="black", linewidth=0.7)
            axes.annotate(rounded(statistics.median(values)), (max(values), height), (4, 0),
                          textcoords="offset points", va="center", fontsize=8)
    everything = [value for figure in figures for values in figure.values.values() for value in values]
    if "logarithmic" in title:
        axes.set_xscale("log")
        axes.set_xlim(min(everything) / 2, max(everything) * 2)
        axes.xaxis.set_major_formatter(lambda value, _: rounded(value))
        axes.minorticks_off()
    axes.set_yticks(range(len(figures)), [figure.work for figure in figures])
    axes.invert_yaxis()
    axes.set_xlabel(title)
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False, ncols=len(COLOURS), loc="lower left", bbox_to_anchor=(0, 1))
    save(picture, path)


def draw_panels(panels: dict[str, dict[str, float]], path: pathlib.Path) -> None:
    """Gives each figure a panel with a scale of its own, which begins at zero."""
    picture = matplotlib.figure.Figure(figsize=(9, 0.55 * len(panels)), layout="constrained")
    for axes, (title, values) in zip(picture.subplots(len(panels) // 2, 2).flat, panels.items(), strict=True):
        bars = axes.barh(list(values), list(values.values()), color=[COLOURS[system] for system in values])
        axes.bar_label(bars, [rounded(value) for value in values.values()], padding=4)
        axes.set_title(title, loc="left", fontsize=10)
        axes.set_xlim(0, max(values.values()) * 1.15)
        axes.set_xticks([])
        axes.tick_params(length=0)
        axes.invert_yaxis()
        axes.spines[["top", "right", "bottom"]].set_visible(False)
    save(picture, path)


def save(picture: matplotlib.figure.Figure, path: pathlib.Path) -> None:
    with matplotlib.rc_context({"svg.fonttype": "none", "svg.hashsalt": "race"}):
        picture.savefig(path, metadata={"Date": None, "Creator": None})
