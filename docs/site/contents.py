"""Lists the pages of the site's navigation, for readers of the repository."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

DOCS = Path(__file__).resolve().parents[1]
# The pages that only the site has, with the links that replace them.
SUBSTITUTES = {
    "index.md": ["[Quick start](../README.md)"],
    "contents.md": [],
    "reference/api.md": ["[API reference](../openapi.yaml)"],
}


def links(entry: Any) -> Iterator[str]:
    """An entry of the navigation is a path, a list of entries, or a title with an entry."""
    if not isinstance(entry, str):
        for child in entry.values() if isinstance(entry, dict) else entry:
            yield from links(child)
    elif entry in SUBSTITUTES:
        yield from SUBSTITUTES[entry]
    else:
        heading = (DOCS / entry).read_text(encoding="utf-8").partition("\n")[0]
        yield f"[{heading.removeprefix('# ')}]({entry})"


def describe(configuration: str) -> str:
    blocks = []
    # This loader ignores the tags that name Python objects.
    for section in yaml.load(configuration, yaml.BaseLoader)["nav"]:
        [title] = section
        blocks += [f"**{title}**", "\n".join(f"- {link}" for link in links(section))]
    return "\n\n".join(blocks)
