"""Describes the Prometheus alert rules in Markdown."""

import re
from typing import Any

import yaml

UNITS = {"s": "s", "m": "min", "h": "h"}
# Other labels appear under their own names.
PLACEHOLDERS = {"job": "cluster", "instance": "node", "consumer": "queue"}


def without_templates(text: str) -> str:
    """Replaces Prometheus's templates with placeholders such as NODE. Of a condition, the first branch remains."""
    text = re.sub(r"\{\{ if .*?\}\}(.*?)\{\{ else \}\}.*?\{\{ end \}\}", r"\1", text)
    text = re.sub(r"\{\{ \$labels\.(\w+) \}\}", lambda label: PLACEHOLDERS.get(label[1], label[1]).upper(), text)
    text = re.sub(r"\{\{ \$value \| humanizeDuration \}\}", "DURATION", text)
    text = re.sub(r"\{\{ \$value \| humanizePercentage \}\}", "N%", text)
    text = re.sub(r"\{\{ \$value \| humanize1024 \}\}", "N Mi", text)
    text = re.sub(r"\{\{ \$value( \| humanize)? \}\}", "N", text)
    if "{{" in text:
        raise ValueError(f"docs/site/alerts.py has no placeholder for the template in: {text}")
    return re.sub(r"(?<= )(http://\S*\w|--[a-z-]+)", r"`\1`", text)


def runbook_notes(source: str) -> dict[str, str]:
    """The `#|` comments of each rule. As annotations, they would be sent with every notification."""
    notes = {}
    for block in source.split("- alert: ")[1:]:
        notes[block.split()[0]] = "\n".join(re.findall(r"(?m)^ *#\| ?(.*)$", block))
    return notes


def describe_rule(rule: dict[str, Any], notes: str) -> str:
    severity = rule["labels"]["severity"].capitalize()
    if "for" in rule:
        severity += " after " + re.sub(r"[smh]", lambda unit: f" {UNITS[unit[0]]}", rule["for"])
    summary = without_templates(rule["annotations"]["summary"])
    remedy = without_templates(rule["annotations"]["description"])
    return f"### {rule['alert']}\n\n**{severity}:** {summary}.\n{remedy}\n{notes}".rstrip()


def describe(source: str) -> str:
    notes = runbook_notes(source)
    rules = [rule for group in yaml.safe_load(source)["groups"] for rule in group["rules"]]
    return "\n\n".join(describe_rule(rule, notes[rule["alert"]]) for rule in rules)
