"""Presents the output of `deploy/benchmark peers` as a chart and as a table."""

import re
import textwrap
from html import escape

# The benchmark's workloads, with their titles in the chart.
WORKLOADS = {
    "64 clients": "Send 100 bytes",
    "JSON of 2 kB": "Send JSON of 2 kB",
    "JSON of 100 kB": "Send JSON of 100 kB",
    "work queue, one job": "Work on one job at a time",
    "work queue, 100 jobs": "Work on batches of 100 jobs",
    "latest 10": "Read a page of the latest 10 messages",
}
BROKERS = ["RabbitMQ", "NATS with fsync"]
PEERS = dict.fromkeys(WORKLOADS, BROKERS) | {"latest 10": ["PostgreSQL"]}
BAR_STYLES = {"Tandem": "own", "RabbitMQ": "first", "NATS with fsync": "second", "PostgreSQL": "first"}
# An image shrinks to the width of a phone, so the chart is narrow enough to keep its text legible there.
WIDTH = 400
MARGIN = 14
BAR_WIDTH_MAX = 190
BARS_TOP = 78
BAR_PITCH = 20
GROUP_PITCH = 94
LINE_PITCH = 18
LINE_LENGTH = 48
# The chart has its own background, so it is also legible if the page has the other colour scheme.
STYLE = """<style>
text { font: 14px sans-serif; fill: #1b1e28 }
.title { font-size: 16px } .title, .strong { font-weight: bold } .muted { fill: #5b6275 }
.page { fill: #fff } .own { fill: #4353e0 } .first { fill: #7d8597 } .second { fill: #b9bfcc }
@media (prefers-color-scheme: dark) {
  text { fill: #e8eaf0 } .muted { fill: #aab1c2 }
  .page { fill: #1e2129 } .own { fill: #94a0ff } .first { fill: #8a92a5 } .second { fill: #5b6275 }
}
</style>"""


def conditions(output: str) -> str:
    """The version and the machine."""
    line = output.partition("\n")[0]
    if not line.startswith("Tandem "):
        raise ValueError("the benchmark's output must begin with the line that names the version and the machine")
    return line


def table(output: str) -> str:
    rows = [line for line in output.splitlines() if line.startswith("|")]
    return "\n".join([f"{conditions(output)}:", "", *rows])


def median_rates(output: str, workload: str) -> dict[str, int]:
    rates = {}
    for peer in PEERS[workload]:
        name = f"{workload}, {peer}"
        row = re.search(rf"(?m)^\| {re.escape(name)} \| ([\d,]+) [^|]*\| ([\d,]+) ", output)
        if not row:
            raise ValueError(f"the benchmark's output has no rates for '{name}'. Measure that row too.")
        rates["Tandem"] = int(row[1].replace(",", ""))
        rates[peer] = int(row[2].replace(",", ""))
    return rates


def text(left: int, top: int, words: str, style: str = "") -> str:
    return f'<text x="{left}" y="{top}" class="{style}">{escape(words)}</text>'


def note(top: int, words: str) -> list[str]:
    lines = textwrap.wrap(words, LINE_LENGTH)
    return [text(MARGIN, top + position * LINE_PITCH, line, "muted") for position, line in enumerate(lines)]


def bars(title: str, rates: dict[str, int], top: int) -> list[str]:
    parts = [text(MARGIN, top + 14, title, "strong")]
    for position, (system, rate) in enumerate(rates.items(), start=1):
        bar_top = top + position * BAR_PITCH
        width = round(BAR_WIDTH_MAX * rate / max(rates.values()))
        style = "" if system == "Tandem" else "muted"
        parts.append(f'<rect x="{MARGIN}" y="{bar_top}" width="{width}" height="16" class="{BAR_STYLES[system]}"/>')
        parts.append(text(MARGIN + width + 8, bar_top + 13, f"{rate:,} {system}", style))
    return parts


def chart(output: str) -> str:
    bottom = BARS_TOP + GROUP_PITCH * len(WORKLOADS)
    footer = note(bottom + 8, conditions(output))
    height = bottom + LINE_PITCH * len(footer) + 4
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">',
        STYLE,
        f'<rect width="{WIDTH}" height="{height}" class="page"/>',
        text(MARGIN, 26, "Messages or pages per second", "title"),
        *note(46, "Medians, with three Tandem nodes. Longer is faster, and each workload has its own scale."),
    ]
    for position, (workload, title) in enumerate(WORKLOADS.items()):
        parts += bars(title, median_rates(output, workload), BARS_TOP + position * GROUP_PITCH)
    return "\n".join([*parts, *footer, "</svg>"]) + "\n"
