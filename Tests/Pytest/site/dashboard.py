"""Plots the first panels of the Grafana dashboard from their queries, without Grafana."""

import math
from collections.abc import Callable
from pathlib import Path

from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import MultipleLocator
from PIL import Image
from prometheus import DASHBOARD, LEGEND_LABEL, Prometheus

LAST_PANEL = "Waiting requests"
GRID_COLUMNS = 24
SECONDS_SHOWN = 300
UNITS: dict[str, Callable[[float], str]] = {
    "none": lambda value: f"{value:g}",
    "short": lambda value: f"{value:,g}",
    "bytes": lambda value: f"{value / 2**30:.1f} GiB",
    "reqps": lambda value: f"{value:g} req/s",
    "s": lambda value: f"{value * 1000:g} ms",
}
STYLE = {
    "axes.spines.right": False,
    "axes.spines.top": False,
    "legend.borderpad": 0,
    "legend.columnspacing": 1,
    "legend.fontsize": 8,
    "legend.frameon": False,
    "legend.handlelength": 1,
}


def evaluate(prometheus: Prometheus, panel: dict, seconds: range) -> list[tuple[str, list[float]]]:
    """The legend and the values of each series. A second without a value is NaN, which leaves a gap in the line."""
    series = []
    for target in panel["targets"]:
        for result in prometheus.history(target["expr"], seconds):
            legend = LEGEND_LABEL.sub(r"{\1}", target.get("legendFormat", "")).format_map(result["metric"])
            values = dict(result["values"])
            series.append((legend, [float(values.get(second, math.nan)) for second in seconds]))
    assert series, f"the panel {panel['title']!r} has no data"
    return series


def with_unit(panel: dict, value: float) -> str:
    return UNITS[panel["fieldConfig"]["defaults"]["unit"]](value)


def draw_stat(cell: Axes, prometheus: Prometheus, panel: dict, now: int) -> None:
    [(legend, [value])] = evaluate(prometheus, panel, range(now, now + 1))
    shows_name = panel["options"]["textMode"] == "name"
    cell.text(0.5, 0.7, panel["title"], size=11, ha="center")
    cell.text(0.5, 0.35, legend if shows_name else with_unit(panel, value), size=24, ha="center")


def draw_time_series(cell: Axes, prometheus: Prometheus, panel: dict, now: int) -> None:
    # The margins hold the title, the labels and the legend.
    axes = cell.inset_axes((0.15, 0.4, 0.8, 0.5))
    seconds = range(now - SECONDS_SHOWN, now + 1)
    minutes = [(second - now) / 60 for second in seconds]
    for legend, values in evaluate(prometheus, panel, seconds):
        axes.plot(minutes, values, label=legend)
    axes.set_xlim(minutes[0], minutes[-1])
    axes.set_ylim(bottom=panel["fieldConfig"]["defaults"].get("min"))
    axes.xaxis.set_major_locator(MultipleLocator(1))
    axes.xaxis.set_major_formatter(lambda minute, _: f"{minute:.0f} min" if minute else "now")
    axes.yaxis.set_major_formatter(lambda value, _: with_unit(panel, value))
    axes.grid(alpha=0.3)
    cell.text(0, 0.93, panel["title"], size=11)
    cell.legend(handles=axes.get_lines(), loc="upper center", bbox_to_anchor=(0.5, 0.32), ncols=2)


def draw(prometheus: Prometheus, now: int, path: Path) -> None:
    """Places the panels as on the dashboard's grid. `now` is a Unix time."""
    titles = [panel["title"] for panel in DASHBOARD["panels"]]
    panels = DASHBOARD["panels"][: titles.index(LAST_PANEL) + 1]
    lines = max(panel["gridPos"]["y"] + panel["gridPos"]["h"] for panel in panels)

    with rc_context(STYLE):
        figure = Figure(figsize=(12.4, 8.4), dpi=100)
        grid = figure.add_gridspec(lines, GRID_COLUMNS, left=0.01, right=0.99, bottom=0, top=1, wspace=0, hspace=0)
        for panel in panels:
            x, y, width, height = (panel["gridPos"][key] for key in "xywh")
            cell = figure.add_subplot(grid[y : y + height, x : x + width])
            cell.set_axis_off()
            match panel["type"]:
                case "row":
                    cell.text(0, 0.5, panel["title"], size=14, weight="bold", va="center")
                case "stat":
                    draw_stat(cell, prometheus, panel, now)
                case "timeseries":
                    draw_time_series(cell, prometheus, panel, now)
                case other:
                    raise ValueError(f"cannot draw a panel of the type {other!r}")
        figure.savefig(path)
    # A palette makes the file less than half as large.
    Image.open(path).convert("RGB").quantize(method=Image.Quantize.MAXCOVERAGE).save(path, optimize=True)
