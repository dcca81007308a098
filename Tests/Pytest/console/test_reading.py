"""What a reader sees first, and in which direction."""

import pytest
from browsing import call, fail, press, previews, sign_in
from harness import kill
from playwright.sync_api import expect

PHONE = {"width": 360, "height": 740}
HEBREW = "שלום Tandem!"


@pytest.mark.parametrize("width", [1280, 360])
def test_older_messages_open_at_their_top(page, node, width):
    node.send(*map(str, range(160)))
    page.set_viewport_size(PHONE | {"width": width})
    page.goto(f"{node.url}/#messages")
    for first in ["109", "59"]:
        page.get_by_role("link", name="Older messages").click()
        expect(previews(page).first).to_have_text(first)
        expect(previews(page).first).to_be_in_viewport()


@pytest.mark.parametrize(("view", "options"), [("consumers?name=jobs", {}), ("scheduled", {"deliver": "1h"})])
def test_the_next_page_of_a_list_opens_at_its_top(page, node, view, options):
    call(node, "PUT", "/consumers/jobs", recipient="bob")
    for number in range(120):
        call(node, "POST", "/messages", sender="alice", recipient="bob", content=str(number), **options)
    page.goto(f"{node.url}/#{view}")
    expect(previews(page).first).to_have_text("0")
    page_size = previews(page).count()
    page.get_by_role("link", name="Next page").click()
    expect(previews(page).first).to_have_text(str(page_size))
    expect(previews(page).first).to_be_in_viewport()


@pytest.mark.parametrize("view", ["overview", "cluster", "messages"])
def test_a_phone_explains_an_outage_without_scrolling(page, sandbox, view):
    survivor, *others = sandbox.cluster(3)
    survivor.send(*"123456")
    page.set_viewport_size(PHONE)
    page.goto(f"{survivor.url}/#{view}")
    for node in others:
        kill(node.process)
    expect(page.locator(".problem", has_text="no-primary")).to_be_in_viewport()
    expect(page.get_by_text("Live", exact=True)).to_have_count(0)


@pytest.mark.parametrize("scope", ["admin", "read"])
def test_messages_are_live_only_with_a_primary(page, secret, scope):
    survivor, *others = secret.cluster()
    page.goto(f"{survivor.url}/#messages")
    sign_in(page, secret.token("new", "dana", "--scope", scope))
    state = page.get_by_role("region", name="Latest messages").locator("header .badge")
    expect(state).to_have_text("Live")
    for node in others:
        kill(node.process)
    expect(state).to_have_text("Unavailable")
    others[0].restart()
    expect(state).to_have_text("Live")
    expect(page.locator(".problem")).to_have_count(0)


def test_text_has_its_own_direction_and_json_is_left_to_right(page, node):
    call(node, "PUT", "/consumers/jobs", recipient="bob", attempts=1)
    node.send(HEBREW)
    fail(node, "/consumers/jobs", HEBREW)
    node.send({HEBREW: 1})
    page.goto(f"{node.url}/#messages")
    for index, direction in enumerate(["ltr", "rtl"]):
        row = page.locator("details").nth(index)
        row.locator("summary").press("Enter")
        expect(row.locator("code")).to_have_css("direction", direction)
        expect(row.locator("pre")).to_have_css("direction", direction)
    page.get_by_label("Content").fill(HEBREW)
    expect(page.get_by_label("Content")).to_have_css("direction", "rtl")
    press(page, "Queues", "link")
    press(page.get_by_role("table"), "jobs", "link")
    expect(page.locator(".attempt .reason")).to_have_css("direction", "rtl")


def test_storage_fits_five_tiles_and_separates_a_recipients_notes(page, node):
    call(node, "PUT", "/consumers/emails", recipient="bob", keep=True)
    node.send("now")
    call(node, "POST", "/messages", sender="alice", recipient="bob", content="later", deliver="1h")
    page.goto(f"{node.url}/#storage")
    tiles = page.locator(".stats > div")
    expect(tiles).to_have_count(5)
    assert len({tile.bounding_box()["y"] for tile in tiles.all()}) == 1
    assert page.get_by_text("B scheduled").bounding_box()["y"] < page.get_by_text("Held by").bounding_box()["y"]
    page.set_viewport_size(PHONE)
    assert tiles.last.bounding_box()["width"] == 2 * tiles.first.bounding_box()["width"]
