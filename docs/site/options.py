"""Prints docs/reference/options.md, from the help of the program that the argument names."""

import itertools
import json
import re
import subprocess
import sys
from typing import Any

INTRODUCTION = """# Server options

<!-- `deploy/site options PATH_TO_TANDEM` writes this page from the program's help. -->

These are all options of `tandem serve`. Each has an environment variable, such as `TANDEM_LISTEN` for `--listen`.
[Command line](command.md#values-and-environment) explains the variables, durations and sizes."""
# Options, and what Markdown would turn into a link or emphasis.
CODE = re.compile(r"--[a-z][a-z-]*|https?://\S*\w|\*|\{\w+\}")


def row(option: dict[str, Any]) -> str:
    usage = f"--{option['preferredName']['name']}"
    if option["kind"] == "option":
        usage += f" <{option['valueName']}>"
    text = option["abstract"]
    if "allValues" in option:
        text += f" One of: {', '.join(option['allValues'])}."
    if "defaultValue" in option:
        text += f" (default: {option['defaultValue']})"
    text = CODE.sub(r"`\g<0>`", text)
    return f"| `{usage}` | {text} |"


def page(program: str) -> str:
    dump = json.loads(subprocess.check_output([program, "serve", "--experimental-dump-help"], timeout=60))
    options = [option for option in dump["command"]["arguments"] if option["shouldDisplay"]]
    lines = [INTRODUCTION]
    for title, section in itertools.groupby(options, lambda option: option.get("sectionTitle")):
        # Only --help and --version have no section.
        if title:
            lines += ["", f"## {title}", "", "| Option | Description |", "|---|---|", *map(row, section)]
    return "\n".join(lines)


if __name__ == "__main__":
    print(page(sys.argv[1]))
