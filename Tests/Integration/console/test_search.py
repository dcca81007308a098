"""The search field of the Messages view, and how JSON escapes are shown."""

import re

import pytest
from browsing import LARGE_NUMBER, MARKUP, call, confirm, press, previews, sign_in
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
    text = r'{"text":"M\u00fcller"}'
    node.send(text)
    page.goto(f"{node.url}/#messages")
    expect(previews(page)).to_have_text([text, f'{{"n":{LARGE_NUMBER},"x":1.10,"Müller":"/&😀<b>{kept}"}}'])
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
    ],
    ids=["escapes", "tokens", "quotes", "far", "markup"],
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
