"""Updates the parts of docs/ that follow from other files. With --check, it fails if one is out of date."""

import re
import sys
from pathlib import Path

import alerts
import contents
import speed

ROOT = Path(__file__).resolve().parents[2]
RULES = "deploy/monitoring/alerts.yaml"
BENCHMARK = "docs/site/benchmark.txt"
NAVIGATION = "docs/site/mkdocs.yml"
END = "<!-- End of the generated text. -->"


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def with_generated_text(page: str, source: str, text: str) -> str:
    start = f"<!-- `deploy/site generate` writes this text from {source}. -->"
    pattern = f"(?s){re.escape(start)}.*{re.escape(END)}"
    result, count = re.subn(pattern, lambda _: f"{start}\n\n{text}\n\n{END}", read(page))
    if count == 0:
        raise ValueError(f"{page} needs the lines '{start}' and '{END}'")
    return result


def generated_files() -> dict[str, str]:
    alerts_page = "docs/operate/alerts.md"
    performance_page = "docs/reference/performance.md"
    contents_page = "docs/README.md"
    return {
        contents_page: with_generated_text(contents_page, NAVIGATION, contents.describe(read(NAVIGATION))),
        alerts_page: with_generated_text(alerts_page, RULES, alerts.describe(read(RULES))),
        performance_page: with_generated_text(performance_page, BENCHMARK, speed.table(read(BENCHMARK))),
        "docs/reference/speed.svg": speed.chart(read(BENCHMARK)),
    }


def main() -> None:
    for path, content in generated_files().items():
        if (ROOT / path).exists() and read(path) == content:
            continue
        if "--check" in sys.argv:
            raise ValueError(f"{path} is out of date. Make your change in its source, and run: deploy/site generate")
        (ROOT / path).write_text(content, encoding="utf-8")
        print(f"Wrote {path}")


if __name__ == "__main__":
    try:
        main()
    except ValueError as error:
        sys.exit(f"site: {error}")
