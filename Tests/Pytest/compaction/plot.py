"""Writes the disk use over time as CSV and as SVG."""

import csv
from dataclasses import dataclass
from pathlib import Path

WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 760, 320, 50, 750, 60, 280
NODE_COLORS = ["#1f77b4", "#e07b00", "#9467bd"]
POINTS_MAX = 350


@dataclass
class Sample:
    seconds: float
    client_bytes: int
    live_bytes: int
    bound_bytes: int
    log_bytes: list[int]
    used_bytes: list[int]


def write_csv(samples: list[Sample], path: Path) -> None:
    with path.open("w", newline="") as file:
        writer = csv.writer(file)
        per_node = [f"{kind}_{node}" for kind in ("log", "used") for node in "abc"]
        writer.writerow(["seconds", "client", "live", "bound", *per_node])
        for sample in samples:
            totals = [sample.client_bytes, sample.live_bytes, sample.bound_bytes]
            writer.writerow([f"{sample.seconds:.2f}", *totals, *sample.log_bytes, *sample.used_bytes])


def write_svg(samples: list[Sample], events: list[tuple[float, str]], disk_bytes: int, path: Path) -> None:
    end = samples[-1].seconds

    def x(seconds: float) -> int:
        return round(LEFT + (RIGHT - LEFT) * seconds / end)

    def y(size: float) -> int:
        return round(BOTTOM - (BOTTOM - TOP) * size / disk_bytes)

    def text(left: int, top: int, words: str, anchor: str = "middle", color: str = "#333") -> str:
        return f'<text x="{left}" y="{top}" text-anchor="{anchor}" fill="{color}">{words}</text>'

    def line(values: list[int], color: str) -> str:
        # Each point is the maximum of its samples, so that no peak is lost.
        step = len(samples) // POINTS_MAX + 1
        starts = range(0, len(samples), step)
        points = " ".join(f"{x(samples[start].seconds)},{y(max(values[start : start + step]))}" for start in starts)
        return f'<polyline points="{points}" fill="none" stroke="{color}"/>'

    parts = [f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>', text(LEFT - 6, TOP - 14, "MiB", "end")]
    for quarter in range(5):
        size = disk_bytes * quarter // 4
        parts.append(f'<path d="M{LEFT} {y(size)}H{RIGHT}" stroke="#ddd"/>')
        parts.append(text(LEFT - 6, y(size) + 4, str(size >> 20), "end"))
        sample = samples[(len(samples) - 1) * quarter // 4]
        anchor = "end" if quarter == 4 else "middle"
        parts.append(text(x(sample.seconds), BOTTOM + 16, f"{sample.seconds:.0f} s", anchor))
        parts.append(text(x(sample.seconds), BOTTOM + 31, f"{sample.client_bytes / 1e9:.1f} GB sent", anchor))
    for number, (seconds, name) in enumerate(events):
        parts.append(f'<path d="M{x(seconds)} {TOP}V{BOTTOM}" stroke="#999" stroke-dasharray="2 3"/>')
        # Neighboring labels would overlap on one line.
        parts.append(text(x(seconds), TOP - 6 - 14 * (number % 2), name))
    series = [(f"log of {'abc'[n]}", NODE_COLORS[n], [sample.log_bytes[n] for sample in samples]) for n in range(3)]
    series.append(("live bytes", "#2a8a2a", [sample.live_bytes for sample in samples]))
    series.append(("2 × live + 4 segments + key stubs", "#c22", [sample.bound_bytes for sample in samples]))
    for position, (name, color, values) in enumerate(series):
        parts += [line(values, color), text(LEFT + 100 * position, 20, f"— {name}", "start", color)]
    head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" font-family="sans-serif"'
    path.write_text("\n".join([f'{head} font-size="12">', *parts, "</svg>\n"]), encoding="utf-8")
