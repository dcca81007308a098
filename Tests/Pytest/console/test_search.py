"""The search field of the Messages view, and how JSON escapes are shown."""

import re
from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qsl

import pytest
from browsing import LARGE_NUMBER, MARKUP, call, confirm, press, previews, sign_in
from harness import wait_until
from playwright.sync_api import expect


def search(page, text):
    page.get_by_role("searchbox", name="Search").fill(text)
    page.keyboard.press("Enter")


def status(page):
    return page.get_by_role("region", name="Search results").get_by_role("status")


def send_json(node, text):
    body = f'{{"sender":"alice","recipient":"bob","content":{text}}}'
    assert node.request("POST", "/messages", data=body, headers={"Content-Type": "application/json"}).ok


def test_json_escapes_are_decoded_and_nothing_else_changes(page, node):
    kept = r"\"\\u00fc\n\u0022\u202e"
    send_json(node, rf'{{"n":{LARGE_NUMBER},"x":1.10,"M\u00fcller":"\/\u0026\ud83d\ude00\u003cb\u003e{kept}"}}')
    # Only text that is JSON is decoded, and a broken escape in a preview is harmless.
    plain, broken = r"[note] M\u00fcller", r'{"path":"C:\users\ud83d\uzzzz'
    node.send(plain, r'{"text":"M\u00fcller"}', broken + "x" * 300)
    page.goto(f"{node.url}/#messages")
    compact = f'{{"n":{LARGE_NUMBER},"x":1.10,"Müller":"/&😀<b>{kept}"}}'
    expect(previews(page)).to_have_text([broken.ljust(200, "x"), '{"text":"Müller"}', plain, compact])
    page.locator("summary").last.press("Enter")
    formatted = f'{{\n  "n": {LARGE_NUMBER},\n  "x": 1.10,\n  "Müller": "/&😀<b>{kept}"\n}}'
    assert page.locator("details pre").text_content() == formatted


@pytest.mark.parametrize(
    ("content", "text", "marked"),
    [
        ({"name": "Müller", "other": "MÜLLER"}, "müller", "MüllerMÜLLER"),
        ({"order": 40417, "paid": True}, '"order":40417,', '"order":40417,'),
        ({"text": 'say "hi"'}, 'Y "HI', r"y \"hi"),
        ("İİ😀" * 100 + " ΟΔΟΣ a+b&c (.*)", "οδοσ a+b&c (.*", "ΟΔΟΣ a+b&c (.*"),
        (MARKUP, "<img src=x", "<img src=x"),
        (r'{"summary":"usage \u003e 90%"}', "usage > 90%", "usage > 90%"),
        (r'{"summary":"usage \u003e 90%"}', r"usage \u003e", "usage >"),
        (r'{"door":"T\u00fcr \u0022A\u0022"} and more', 'tür "a"', r"T\u00fcr \u0022A\u0022"),
        ({"order": 17, "paid": True}, '"order": 17, "paid"', '"order":17,"paid"'),
        ("İstanbul, i\u0307stanbul", "istanbul", "İstanbuli\u0307stanbul"),
        ("ΟΔΟΣ", "οδος", "ΟΔΟΣ"),
        ({"path": "\\" * 99 + "a" + "\\" * 60 + "b"}, "\\" * 60 + "b", "\\" * 120 + "b"),
    ],
    ids=["escapes", "tokens", "quotes", "far", "markup", "raw", "as-sent", "invalid", "spaces", "dot", "sigma", "path"],
)
def test_matches_are_highlighted(page, node, content, text, marked):
    node.send("before", content, "after")
    page.goto(f"{node.url}/#messages")
    search(page, text)
    expect(status(page)).to_have_text("Search complete · 1 found")
    expect(page.locator("summary mark").first).to_be_in_viewport()
    page.locator("summary").press("Enter")
    expect(page.locator("details pre")).to_be_visible()
    for place in ["summary", "details pre"]:
        assert "".join(page.locator(f"{place} mark").all_text_contents()) == marked


def test_matches_that_need_folding_are_highlighted(page, node):
    words = {
        "Müller": "Mu\u0308ller",
        "strasse": "Straße",
        "fuß": "FUSS",
        "ışık": "Işık",
        "can't": "can\u2019t",
        "17 €": "17\u00a0€",
        "민준": "\u1106\u1175\u11ab\u110c\u116e\u11ab",
        "ガス": "\uff76\uff9e\uff7d",
        "cafe": "CAFE",
    }
    node.send("cafe\u0301 " + " ".join(words.values()))
    page.goto(f"{node.url}/#messages")
    for text, marked in words.items():
        search(page, text)
        expect(page.locator("summary mark")).to_have_text([re.compile(f"^{marked}$")])


@pytest.mark.parametrize("size", [20_000, 100_000, 1_000_000])
@pytest.mark.parametrize("width", [1280, 360])
def test_a_match_at_the_end_of_a_long_message_is_shown(page, node, size, width):
    node.send("hay " * (size // 4) + "the needle")
    page.set_viewport_size({"width": width, "height": 1000})
    page.goto(f"{node.url}/#messages?contains=needle")
    expect(page.locator("summary mark")).to_be_in_viewport()
    page.locator("summary").press("Enter")
    expect(page.locator("details pre mark")).to_be_in_viewport()
    extent = f"Showing characters {size - 99_989:,} to {size + 10:,}."
    expect(page.get_by_text("Showing")).to_have_text([extent] if size >= 100_000 else [])


def test_a_search_for_large_messages_pauses_early(page, node):
    for _ in range(20):
        node.send("x" * 1_000_000 + "needle")
    page.goto(f"{node.url}/#messages?contains=needle")
    expect(page.get_by_role("button", name="Find older messages")).to_be_visible()
    assert previews(page).count() < 20
    press(page, "Find older messages")
    expect(previews(page)).to_have_count(20)


def test_the_field_is_trimmed_names_the_button_and_clears_the_results(page, node):
    node.send("order:40417", "other")
    page.goto(f"{node.url}/#messages")
    field, button = page.get_by_role("searchbox", name="Search"), page.get_by_role("search").get_by_role("button")
    field.fill(" ")
    expect(button).to_have_text("Filter")
    field.fill(" 40417 ")
    expect(button).to_have_text("Search")
    button.click()
    expect(previews(page)).to_have_text(["order:40417"])
    expect(button).to_have_text("Search")
    field.clear()
    expect(previews(page)).to_have_text(["other", "order:40417"])
    expect(button).to_have_text("Filter")
    expect(field).to_be_focused()


def test_a_period_has_a_start_and_an_end_in_local_time(page, node):
    page.context.new_cdp_session(page).send("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Kolkata"})
    for content in ["order 1", "order 2", "other", "order 3"]:
        node.send(content)
        sent = datetime.fromisoformat(list(node.messages("bob"))[-1]["timestamp"])
        wait_until("a later timestamp", lambda sent=sent: datetime.now(UTC) > sent + timedelta(milliseconds=2))
    _, start, _, end = [message["timestamp"] for message in node.messages("bob")]
    page.goto(f"{node.url}/#messages")
    page.get_by_label("Period").select_option(label="Custom")
    for label, moment in [("Start", start), ("End", end)]:
        local = datetime.fromisoformat(moment) + timedelta(hours=5, minutes=30)
        # The browser accepts only the shortest form of a time.
        text = re.sub(r"(:00)?\.0+$|0+$", "", f"{local:%Y-%m-%dT%H:%M:%S.%f}")
        page.get_by_label(label, exact=True).fill(text)
    press(page, "Filter")
    expect(previews(page)).to_have_text(["other", "order 2"])
    expect(page.get_by_text("Live", exact=True)).to_have_count(0)
    page.reload()
    search(page, "order")
    expect(previews(page)).to_have_text(["order 2"])
    assert dict(parse_qsl(page.url.partition("?")[2])) == {"contains": "order", "since": start, "until": end}
    page.get_by_label("Period").select_option(label="Last hour")
    press(page, "Search")
    expect(previews(page)).to_have_text(["order 3", "order 2", "order 1"])


def test_an_empty_period_says_why(page, node):
    node.send("order 1")
    for query, cause in [
        ("since=1h&until=2h", "Its start is after its end."),
        ("since=2026-12-18&until=2026-12-18&contains=order", "It starts and ends at the same time."),
        ("since=1h30m&until=1h", "No matching messages"),
    ]:
        page.goto(f"{node.url}/#messages?{query}")
        expect(page.get_by_text(cause)).to_be_visible()


def test_a_name_can_start_with_a_space_or_a_plus_sign(page, node):
    for name, written in (" 1", "%201"), ("+1", "%2B1"):
        node.call("POST", "/messages", {"sender": "alice", "recipient": name, "content": f"for {written}"})
        page.goto(f"{node.url}/#messages?recipient={written}")
        expect(previews(page)).to_have_text([f"for {written}"])


def test_the_rate_limit_slows_a_search_and_is_no_error(page, secret):
    node = secret.cluster()[0]
    node.send("the needle")
    for _ in range(4):
        node.send("x" * 1_000_000)
    page.goto(f"{node.url}/#messages?contains=needle")
    sign_in(page, secret.token("new", "dana", "--scope", "read", "--rate", "5"))
    expect(status(page)).to_contain_text("Searching, slowed by the rate limit…")
    assert page.locator(".bad").count() == 0
    expect(status(page)).to_have_text("Search complete · 1 found")


def test_a_search_pages_repeats_and_ends(page, node):
    node.send(*[f"order {number}" for number in range(70)], "other")
    page.set_viewport_size({"width": 360, "height": 740})
    page.goto(f"{node.url}/#messages?contains=ORDER")
    expect(previews(page)).to_have_count(50)
    assert page.evaluate("document.documentElement.scrollWidth") == 360
    press(page, "Find older messages")
    expect(previews(page)).to_have_text([f"order {number}" for number in range(69, -1, -1)])
    search(page, "late")
    expect(page.get_by_text("No matching messages")).to_be_visible()
    node.send("late")
    search(page, "late")
    page.locator("summary", has_text="late").press("Enter")
    confirm(page, "Delete")
    expect(status(page)).to_have_text("Search complete · 0 found")
    search(page, "ü" * 200)
    expect(page.get_by_role("alert").filter(has_text="256")).to_be_visible()
    search(page, "")
    expect(previews(page).first).to_have_text("other")


def test_a_long_search_shows_its_reach_stops_and_outlasts_a_failure(page, node):
    node.send("the needle", "hay", "hay")
    middle = list(node.messages("bob"))[-1]["id"]
    held = []

    def respond_like_a_long_history(route):
        if "before=" in route.request.url:
            held.append(route)
        else:
            rest = "/messages?" + route.request.url.partition("?")[2] + f"&before={middle}"
            route.fulfill(json={"messages": [], "more": True, "next": rest})

    searches = re.compile(r"/messages\?.*contains=")
    page.route(searches, respond_like_a_long_history)
    page.goto(f"{node.url}/#messages?contains=needle")
    reach = rf"Searched back to #{middle}, .*\d\d:\d\d:\d\d · 0 found$"
    expect(status(page)).to_have_text(re.compile("^Searching… · " + reach))
    with page.expect_event("requestfailed", lambda request: "contains=" in request.url):
        press(page, "Stop")
    expect(status(page)).to_have_text(re.compile("^" + reach))
    expect(page.get_by_text("No matching messages")).to_have_count(0)
    page.route(searches, lambda route: route.fulfill(status=502))
    press(page, "Continue")
    expect(page.get_by_text("HTTP 502")).to_be_visible()
    page.unroute(searches)
    expect(previews(page)).to_have_text(["the needle"])
    expect(page.get_by_text("HTTP 502")).to_have_count(0)


def test_a_search_stays_within_the_tokens_scope(page, secret):
    node = secret.cluster()[0]
    node.send("word for bob")
    call(node, "POST", "/messages", sender="alice", recipient="carol", content="word for carol")
    page.goto(f"{node.url}/#messages?contains=word")
    sign_in(page, secret.user_token("bob"))
    expect(previews(page)).to_have_text(["word for bob"])
