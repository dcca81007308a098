"""Recurring messages: their times against the library cronsim, a blocked one, and a restore."""

import collections
import datetime
import functools
import itertools
import random
import zoneinfo
from collections.abc import Callable

import pytest
import requests
from cronsim import CronSim, CronSimError
from harness import TANDEM, TIMEOUT, Node, Sandbox, wait_for_http, wait_until

UTC = datetime.UTC
Case = tuple[list[str], str, datetime.datetime]
MESSAGE = {"sender": "cron", "recipient": "jobs", "content": "tick"}
MONTHS = ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"]
DAYS = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]
ZONES = sorted(name for name in zoneinfo.available_timezones() if name[0].isupper() and name != "Factory")


@functools.cache
def clock_changes(name: str, year: int) -> list[datetime.datetime]:
    """The first full UTC hour after each clock change."""
    zone = zoneinfo.ZoneInfo(name)

    def ends_of_changes(start: datetime.datetime, step: datetime.timedelta, count: int) -> list[datetime.datetime]:
        times = (start + step * number for number in range(count + 1))
        pairs = itertools.pairwise(times)
        return [end for begin, end in pairs if begin.astimezone(zone).utcoffset() != end.astimezone(zone).utcoffset()]

    week = datetime.timedelta(days=7)
    weeks = ends_of_changes(datetime.datetime(year, 1, 1, tzinfo=UTC), week, 52)
    return [hour for end in weeks for hour in ends_of_changes(end - week, datetime.timedelta(hours=1), 168)]


def draw_field(rng: random.Random, low: int, high: int, stars: float, names: list[str] | None = None) -> str:
    def word(value: int) -> str:
        has_name = names and value - low < len(names) and rng.random() < 0.4
        return names[value - low] if names and has_name else str(value)

    def item() -> str:
        first, last = sorted(rng.sample(range(low, high + 1), 2))
        span, step = f"{word(first)}-{word(last)}", rng.randint(2, max(2, high // 2))
        return rng.choice([word(first), word(first), span, f"{span}/{step}", f"{first}/{step}", f"*/{step}"])

    return "*" if rng.random() < stars else ",".join(item() for _ in range(rng.choice([1, 1, 2, 3])))


def draw_case(rng: random.Random) -> Case:
    """An expression, a zone and a start. Half of the cases start just before a clock change."""
    year, is_near_change = rng.randint(2027, 2060), rng.random() < 0.5
    zone = rng.choice(ZONES)
    while is_near_change and not clock_changes(zone, year):
        zone = rng.choice(ZONES)
    stars = 0.9 if is_near_change else 0.4
    fields = [draw_field(rng, 0, 59, 0.05), draw_field(rng, 0, 23, 0.25), draw_field(rng, 1, 31, stars)]
    fields += [draw_field(rng, 1, 12, stars, MONTHS), draw_field(rng, 0, 7, stars, DAYS)]
    if not is_near_change:
        return (
            fields,
            zone,
            datetime.datetime(year, 1, 1, tzinfo=UTC) + datetime.timedelta(seconds=rng.randrange(3 * 10**7)),
        )
    change = rng.choice(clock_changes(zone, year))
    if rng.random() < 0.5:
        # Aim at the hours that the change skips or repeats.
        fields[1] = str((change.astimezone(zoneinfo.ZoneInfo(zone)).hour - rng.randint(0, 1)) % 24)
    return fields, zone, change - datetime.timedelta(seconds=rng.randint(-3600, rng.choice([3600, 3 * 3600])))


def draw_relative_case(rng: random.Random) -> Case:
    """A case with L or # in one day field or in both, alone or in a list with other items."""
    fields, zone, start = draw_case(rng)

    def relative(position: int) -> str:
        day = rng.randint(0, 7)
        name = rng.choice([str(day), DAYS[day % 7]])
        return rng.choice(["L", "L", "LW"] if position == 2 else [f"{day}L", f"{name}#{rng.randint(1, 5)}"])

    for position in rng.choice([[2], [4], [4], [2, 4]]):
        items = [relative(position) for _ in range(rng.choice([1, 1, 2]))]
        if rng.random() < 0.4:
            items += fields[position].split(",")
        fields[position] = ",".join(rng.sample(items, len(items)))
    return fields, zone, start


def cronsim_times(fields: list[str], zone: str, start: datetime.datetime) -> list[datetime.datetime]:
    try:
        times = CronSim(" ".join(fields), start.astimezone(zoneinfo.ZoneInfo(zone)))
    except CronSimError:
        return []
    # From a start in a repeated hour, cronsim first returns times of the hour's first pass, which are in the past.
    future = (time.astimezone(UTC) for time in times if time.astimezone(UTC) > start)
    return list(itertools.islice(future, 3))


def with_tandems_choice_of_rule(fields: list[str]) -> list[str]:
    """The same minutes and hours, written so that cronsim treats clock changes by the rule that Tandem chooses.

    Both have two rules: follow the local time, or keep the rhythm. Like Debian's cron, cronsim keeps the rhythm if the
    minute or the hour starts with a star. Tandem keeps it if the expression matches every hour.
    """
    parsed = CronSim(" ".join(fields), datetime.datetime.now(UTC))
    hours = "*" if len(parsed.hours) == 24 else ",".join(map(str, sorted(parsed.hours)))
    return [",".join(map(str, sorted(parsed.minutes))), hours, *fields[2:]]


def tandem_times(
    session: requests.Session, node: Node, fields: list[str], zone: str, start: datetime.datetime
) -> list[datetime.datetime]:
    url = f"{node.url}/recurring/case"
    body = {"cron": " ".join(fields), "timeZone": zone, "paused": True, "message": MESSAGE}
    response = session.put(url, json=body, timeout=TIMEOUT)
    if response.status_code == 422 and "never fires" in response.text:
        return []
    assert response.ok, response.text
    times = session.get(url, params={"from": start.isoformat()}, timeout=TIMEOUT).json()["next"]
    return [datetime.datetime.fromisoformat(time) for time in times]


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("draw", "total"), [(draw_case, 10_000), (draw_relative_case, 2_000)])
def test_next_times_agree_with_cronsim(
    node: Node, report: Callable[[str], None], draw: Callable[[random.Random], Case], total: int
) -> None:
    rng = random.Random(52)
    counts: collections.Counter[str] = collections.Counter()
    unexplained = []
    with requests.Session() as session:
        for _ in range(total):
            fields, zone, start = draw(rng)
            actual, expected = tandem_times(session, node, fields, zone, start), cronsim_times(fields, zone, start)
            offsets = {time.astimezone(zoneinfo.ZoneInfo(zone)).utcoffset() for time in [start, *actual]}
            counts["cross a clock change"] += len(offsets) > 1
            if actual == expected:
                counts["are equal"] += 1
            elif expected and actual == cronsim_times(with_tandems_choice_of_rule(fields), zone, start):
                counts["differ in the choice of rule"] += 1
            else:
                unexplained.append(
                    f"{' '.join(fields)} | {zone} | {start} | {[*map(str, actual)]} | {[*map(str, expected)]}"
                )
    report(f"Of {total} expressions, " + ", ".join(f"{count} {what}" for what, count in counts.items()))
    assert not unexplained, f"{len(unexplained)} differences:\n" + "\n".join(unexplained[:40])
    assert counts["cross a clock change"] > total / 5


def test_blocked_recurring_message_is_reported_until_it_catches_up(node: Node) -> None:
    node.call("PUT", "/retention/rules/jobs", {"recipient": "jobs", "maxMessages": 1, "whenFull": "refuse"})
    node.call("PUT", "/recurring/full", {"every": "1s", "message": MESSAGE})
    node.call("PUT", "/recurring/free", {"every": "1s", "message": MESSAGE | {"recipient": "other"}})
    node.wait_for(4, "other")
    assert node.contents("jobs") == ["tick"]
    assert node.get("/recurring/full").json()["state"] == "recipient-full"
    assert (
        "full (recipient-full)"
        in {item["name"]: item["detail"] for item in node.status()["notices"]}["recurring-blocked"]
    )
    assert node.metric('tandem_recurring_messages{state="recipient-full"}') == 1
    assert node.metric("tandem_recurring_delay_seconds") > 1

    node.call("DELETE", "/retention/rules/jobs")
    node.wait_for(2, "jobs")
    wait_until("no notice", lambda: "recurring-blocked" not in str(node.status()["notices"]))


def test_restored_recurring_message_continues_after_its_last_occurrence(sandbox: Sandbox, node: Node) -> None:
    node.call("PUT", "/recurring/tick", {"every": "1s", "message": MESSAGE})
    node.wait_for(2, "jobs")
    sandbox.run(TANDEM, "backup", "--url", node.url, "ticks.backup")
    assert ", 1 recurring" in sandbox.run(TANDEM, "restore", "ticks.backup", "--data", "restored")
    restored = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--data", "restored")
    wait_for_http(f"{restored.url}/readyz")
    restored.wait_for(len(restored.contents("jobs")) + 2, "jobs")
    times = [message["recurring"]["due"] for message in restored.messages("jobs")]
    assert times == sorted(set(times))
    assert len({time[-4:] for time in times}) == 1
