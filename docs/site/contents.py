"""Lists the pages of the site's navigation, for readers of the repository."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

DOCS = Path(__file__).resolve().parents[1]
# The site generates these pages from README.md and docs/README.md.
FRONT_PAGES = [{"Quick start": "index.md"}, "contents.md"]
API_SECTION = {"API": ["reference/api.md"]}
# For the pages of the first section together, as `wc -w` counts them.
PATH_WORDS_MAX = 8000


def read(page: str) -> str:
    return (DOCS / page).read_text(encoding="utf-8")


def link(page: str) -> str:
    heading = read(page).partition("\n")[0]
    return f"[{heading.removeprefix('# ')}]({page})"


def items(entries: list[Any]) -> Iterator[str]:
    """An entry of the navigation is a path, or a title with a list of entries."""
    for entry in entries:
        if entry == API_SECTION:
            yield "- [API reference](../openapi.yaml)"
        elif isinstance(entry, str):
            yield f"- {link(entry)}"
        else:
            [(title, children)] = entry.items()
            yield f"- {title}"
            yield from (f"  {item}" for item in items(children))


def reading_path(entries: list[Any]) -> Iterator[str]:
    pages = [entry for entry in entries if entry not in FRONT_PAGES]
    words = sum(len(read(page).split()) for page in pages)
    if words > PATH_WORDS_MAX:
        raise ValueError(
            f"the first {len(pages)} pages have {words} words, but may have {PATH_WORDS_MAX}. "
            "Delete a rare case, or move it to a later page."
        )
    return (f"{number}. {link(page)}" for number, page in enumerate(pages, start=1))


def describe(configuration: str) -> str:
    blocks = []
    # This loader ignores the tags that name Python objects.
    for position, section in enumerate(yaml.load(configuration, yaml.BaseLoader)["nav"]):
        [(title, entries)] = section.items()
        blocks += [f"## {title}", "\n".join(reading_path(entries) if position == 0 else items(entries))]
    return "\n\n".join(blocks)
