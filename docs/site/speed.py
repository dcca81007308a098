"""Presents the output of `deploy/benchmark peers` as a chart and as a table."""

import re
from html import escape

# The benchmark's workloads, with their titles in the chart.
WORKLOADS = {
    "64 clients": "Send 100 bytes",
    "JSON of 2 kB": "Send JSON of 2 kB",
    "JSON of 100 kB": "Send JSON of 100 kB",
    "work queue, one job": "Work on one job at a time",
    "work queue, 100 jobs": "Work on batches of 100 jobs",
}
PEERS = ["RabbitMQ", "NATS with fsync"]
COLORS = {"Tandem": "#4353e0", "RabbitMQ": "#7d8597", "NATS with fsync": "#b9bfcc"}
WIDTH = 720
MARGIN = 20
BARS_LEFT = 220
BAR_WIDTH_MAX = 330
BARS_TOP = 66
BAR_PITCH = 20
GROUP_PITCH = 78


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
    for peer in PEERS:
        name = f"{workload}, {peer}"
        row = re.search(rf"(?m)^\| {re.escape(name)} \| ([\d,]+) [^|]*\| ([\d,]+) ", output)
        if not row:
            raise ValueError(f"the benchmark's output has no rates for '{name}'. Measure that row too.")
        rates["Tandem"] = int(row[1].replace(",", ""))
        rates[peer] = int(row[2].replace(",", ""))
    return rates


def text(left: int, top: int, words: str, style: str = "") -> str:
    return f'<text x="{left}" y="{top}" class="{style}">{escape(words)}</text>'


def bars(title: str, rates: dict[str, int], top: int) -> list[str]:
    parts = [text(MARGIN, top + BAR_PITCH + 13, title)]
    for position, (system, rate) in enumerate(rates.items()):
        bar_top = top + position * BAR_PITCH
        width = round(BAR_WIDTH_MAX * rate / max(rates.values()))
        style = "strong" if system == "Tandem" else "muted"
        parts.append(f'<rect x="{BARS_LEFT}" y="{bar_top}" width="{width}" height="16" fill="{COLORS[system]}"/>')
        parts.append(text(BARS_LEFT + width + 8, bar_top + 13, f"{rate:,} {system}", style))
    return parts


def chart(output: str) -> str:
    bottom = BARS_TOP + GROUP_PITCH * len(WORKLOADS)
    height = bottom + MARGIN + 4
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">',
        "<style>",
        "text { font: 13px sans-serif; fill: #1b1e28 }",
        ".title { font-size: 16px } .title, .strong { font-weight: bold } .muted { fill: #5b6275 }",
        "</style>",
        # Without a background, the text would be unreadable on a dark page.
        f'<rect width="{WIDTH}" height="{height}" fill="#fff"/>',
        text(MARGIN, 28, "Messages per second on three nodes", "title"),
        text(MARGIN, 47, "Medians. Longer is faster, and each workload has its own scale.", "muted"),
    ]
    for position, (workload, title) in enumerate(WORKLOADS.items()):
        parts += bars(title, median_rates(output, workload), BARS_TOP + position * GROUP_PITCH)
    parts += [text(MARGIN, bottom + 8, conditions(output), "muted"), "</svg>"]
    return "\n".join(parts) + "\n"
