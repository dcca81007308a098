"""Finding jobs in the console, and what it says about a queue's workers, cleanup and losses."""

import http.client
import re
import socket

from browsing import MARKUP, call, confirm, fail, lease, press, previews, sign_in
from harness import TANDEM, TIMEOUT, Node, wait_until
from playwright.sync_api import Page, expect

JOBS = "/consumers/jobs"


def send(node, count, recipient="jobs", **fields):
    """Returns the IDs. The messages' groups are `tenant-0` to `tenant-3`."""
    common = {"sender": "shop", "recipient": recipient} | fields
    batch = [common | {"content": f"job {number}", "group": f"tenant-{number % 4}"} for number in range(count)]
    return [message["id"] for message in node.call("POST", "/messages", batch).json()]


def bury(node, reasons):
    """Makes dead letters of the jobs whose IDs are the keys."""
    deliveries = call(node, "POST", f"{JOBS}/lease?wait=20s", max=1000).json()["deliveries"]
    assert len(deliveries) == len(reasons)
    for reason in set(reasons.values()):
        leases = [delivery["lease"] for delivery in deliveries if reasons[delivery["message"]["id"]] == reason]
        call(node, "POST", f"{JOBS}/nack", leases=leases, reason=reason, dead=True)


def leased_ids(node):
    return sorted(delivery["message"]["id"] for delivery in lease(node, JOBS))


def region(page, name):
    return page.get_by_role("region", name=name, exact=True)


def submit(page, verb, values):
    dialog = page.get_by_role("dialog")
    for label, value in values.items():
        dialog.get_by_label(label, exact=True).fill(value)
    press(dialog, verb)


def test_one_job_among_1000_dead_letters_is_found_and_all_with_its_reason_are_redriven(page, node):
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="1d")
    ids = send(node, 1000)
    wanted = ids[707::10]
    bury(node, {id: MARKUP if id in wanted else "no disk" for id in ids})
    page.goto(f"{node.url}/#consumers?name=jobs")
    expect(previews(page)).to_have_count(20)

    page.get_by_label("Job ID").fill(f"#{ids[777]}")
    expect(previews(page)).to_have_text(["job 777"])
    expect(region(page, "Jobs")).to_contain_text(f"Job #{ids[777]}Dead")
    press(page, "All with this reason", "link")
    expect(previews(page)).to_have_text([f"job {number}" for number in range(707, 907, 10)])
    expect(page.get_by_label("Reason contains")).to_have_value(MARKUP)
    expect(page.get_by_label("Job ID")).to_have_value("")
    press(page, "Redrive all matching")
    expect(page.get_by_role("dialog")).to_contain_text(f"whose reason contains “{MARKUP}”")
    press(page.get_by_role("dialog"), "Redrive")
    expect(page.locator("#toast")).to_contain_text("30 messages queued")
    expect(page.get_by_text("No matching jobs")).to_be_visible()
    assert leased_ids(node) == wanted

    page.get_by_label("Reason contains").fill("DISK")
    page.get_by_label("Group", exact=True).fill("tenant-2")
    expect(previews(page)).to_have_text([f"job {number}" for number in range(2, 80, 4)])
    confirm(page, "Discard all matching", "Discard")
    expect(region(page, "Left without an ack")).to_contain_text("Discarded250")
    assert node.get(JOBS).json()["dead"] == 720


def test_job_is_followed_by_its_id(page, node):
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="1d", backoff=["1h"])
    [id], [foreign] = send(node, 1), send(node, 1, "others")
    page.goto(f"{node.url}/#consumers?name=jobs&job={id}")
    jobs = region(page, "Jobs")
    expect(jobs).to_contain_text(f"Job #{id}Unread")
    fail(node, JOBS, "no disk")
    expect(jobs).to_contain_text(re.compile(f"Job #{id}Waiting.*no disk"))
    press(page, "Retry now")
    call(node, "POST", f"{JOBS}/ack", leases=[delivery["lease"] for delivery in lease(node, JOBS)])
    expect(jobs).to_contain_text(f"Job #{id}Done")
    for text, explanation in {str(foreign): "No such job", "seven": "is a number"}.items():
        page.get_by_label("Job ID").fill(text)
        expect(jobs).to_contain_text(explanation)


def test_moved_dead_letters_are_redriven_by_reason(page, node):
    call(node, "PUT", JOBS, recipient="jobs", deadTo="failed")
    bury(node, dict(zip(send(node, 3), ["No disk", "timeout", "no disk"], strict=True)))
    node.wait_for(3, "failed")
    page.goto(f"{node.url}/#consumers?name=jobs&state=moved&reason=no+disk")
    expect(previews(page)).to_have_count(2)
    confirm(page, "Redrive all matching", "Redrive")
    expect(page.locator("#toast")).to_contain_text("2 messages queued")
    assert node.contents("failed") == ["job 1"]


def test_a_redrive_that_reaches_another_queue_is_confirmed(page: Page, node: Node) -> None:
    call(node, "PUT", JOBS, recipient="jobs", deadTo="failed")
    call(node, "PUT", "/consumers/shipping", recipient="jobs", keep=True)
    bury(node, dict.fromkeys(send(node, 2), "no disk"))
    node.wait_for(2, "failed")
    page.goto(f"{node.url}/#consumers?name=jobs&state=moved")
    question = page.get_by_role("dialog", name="Run them in other queues too?")
    for answer, result in ("Cancel", "Nothing was changed"), ("Send to all", "2 messages queued"):
        press(page, "Redrive all")
        press(page.get_by_role("dialog"), "Redrive")
        expect(question).to_contain_text("the queue shipping")
        press(question, answer)
        expect(page.locator("#toast")).to_contain_text(result)


def test_a_new_queue_of_other_recipients_needs_its_cleanup(page: Page, node: Node) -> None:
    call(node, "PUT", "/retention", maxAge="90d")
    for name, choice, stored in ("billing", "90d", "90d"), ("audit", "off", None):
        page.goto(f"{node.url}/#consumers")
        press(page, "New queue")
        submit(page, "Create", {"Name": name, "Or a prefix of recipients": f"{name}."})
        expect(page.get_by_role("dialog")).to_contain_text("If others read them too, enter 90d")
        submit(page, "Create", {"Remove handled jobs at the age of": choice})
        expect(region(page, "Cleanup")).to_be_visible()
        assert node.get(f"/consumers/{name}").json().get("removeHandled") == stored


def test_queue_shows_whether_workers_are_connected(page, sandbox, node):
    call(node, "PUT", JOBS, recipient="jobs")
    page.goto(f"{node.url}/#consumers?name=jobs")
    expect(page.get_by_text("No workers connected")).to_be_visible()
    worker = http.client.HTTPConnection(node.address, timeout=TIMEOUT)
    sandbox.callback(worker.close)
    worker.request("POST", f"{JOBS}/lease?wait=45s", "{}")
    expect(page.get_by_text("1 worker waiting for jobs")).to_be_visible()
    send(node, 1)
    expect(page.get_by_text("Workers hold leases")).to_be_visible()


def test_filter_and_cleanup_are_edited_in_place(page, node):
    call(node, "PUT", JOBS, recipient="jobs")
    kept = send(node, 2, attributes={"kind": "a=b"})
    send(node, 3, attributes={"kind": "other"})
    page.goto(f"{node.url}/#consumers?name=jobs")
    expect(region(page, "Cleanup")).to_contain_text("Limits can remove them")
    press(page, "Edit")
    submit(page, "Save", {"Remove handled jobs at the age of": "2h"})
    expect(region(page, "Cleanup")).to_contain_text("Can be removed after 2hUnhandled jobsKept")
    expect(page.get_by_role("dialog")).to_have_count(0)

    press(page, "Edit")
    attributes = "Attributes, one name=value per line"
    submit(page, "Save", {"Recipients, one per line": "jobs\nold, jobs", attributes: "kind"})
    expect(page.get_by_role("dialog")).to_contain_text("Write “kind” as name=value")
    submit(page, "Save", {attributes: "kind=a=b\nkind=c"})
    question = page.get_by_role("dialog", name="Make this change?")
    expect(question).to_contain_text("No queue would deliver 3 unhandled jobs of jobs.")
    press(question, "Cancel")
    expect(page.get_by_role("alert").filter(has_text="Nothing was changed")).to_be_visible()
    assert "match" not in node.get(JOBS).json()
    submit(page, "Save", {})
    press(question, "Continue")
    expect(page.get_by_role("dialog")).to_have_count(0)
    expect(region(page, "Left without an ack")).to_contain_text("skipped3")
    settings = node.get(JOBS).json()
    assert (settings["recipients"], settings["match"]) == (["jobs", "old, jobs"], {"kind": ["a=b", "c"]})
    assert leased_ids(node) == kept

    press(page, "Edit")
    submit(page, "Save", {"Recipients, one per line": "", "Or a prefix of recipients": "job"})
    expect(page.get_by_text("Messages to names that start with job with kind = a=b or c")).to_be_visible()


def test_queue_shows_who_holds_its_messages_and_edits_its_rule(page, node):
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="0s")
    call(node, "PUT", "/consumers/slow", recipientPrefix="j")
    call(node, "PUT", "/retention/rules/unrelated", recipient="mail", untilHandled=True)
    send(node, 2)
    call(node, "POST", f"{JOBS}/ack", leases=[delivery["lease"] for delivery in lease(node, JOBS)])
    wait_until("the usage", lambda: node.request("GET", "/retention/usage").json().get("heldMessages") == 2)
    page.goto(f"{node.url}/#consumers?name=jobs")
    cleanup = region(page, "Cleanup")
    expect(cleanup.get_by_role("link")).to_have_text(["slow"])

    def accept_the_risk_to_slow():
        question = page.get_by_role("dialog", name="Make this change?")
        expect(question).to_contain_text("can remove unhandled jobs of slow")
        press(question, "Continue")

    press(page, "New rule")
    page.get_by_label("At the message or size limit").select_option("refuse")
    submit(page, "Create", {"Size limit": "1GiB"})
    accept_the_risk_to_slow()
    expect(cleanup.get_by_role("listitem")).to_have_text([re.compile("Rule jobsUntil handledRefuses.*at most 1 GiB")])
    press(page, "Edit rule")
    submit(page, "Save", {"Age limit": "30d"})
    accept_the_risk_to_slow()
    expect(cleanup).to_contain_text("at most 30d, 1 GiB")
    expected = {"recipient": "jobs", "untilHandled": True, "maxAge": "30d", "maxBytes": 2**30, "whenFull": "refuse"}
    assert expected.items() <= node.get("/retention/rules/jobs").json().items()
    confirm(page, "Remove rule", "Remove")
    expect(cleanup.get_by_role("listitem")).to_have_count(0)

    press(page, "Storage", "link")
    expect(region(page, "Largest recipients")).to_contain_text("Held by slow")
    expect(region(page, "Retention rules")).to_contain_text(re.compile("unrelated.*has no effect"))


def test_lost_jobs_need_attention(page, node):
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="1d")
    send(node, 1, expires="10s")
    fail(node, JOBS, "no disk", dead=True)
    call(node, "PUT", "/consumers/unsafe", recipient="mail")
    send(node, 5, "mail")
    call(node, "POST", "/consumers/unsafe/lease")
    send(node, 1, "mail")
    call(node, "PUT", "/retention", maxMessages=1)
    page.goto(node.url)
    rows = region(page, "Needs attention").get_by_role("listitem")
    expect(rows.filter(has_text="unsafe")).to_contain_text("Jobs dropped")
    expect(rows.filter(has_text="Dead letters expired")).to_have_count(1)
    press(page, "jobs", "link")
    expect(region(page, "Left without an ack")).to_contain_text("Expired as dead letters1")


def test_form_sets_only_what_the_token_permits(page, secret):
    node, *_ = secret.cluster()
    page.goto(f"{node.url}/#consumers")
    cases = {
        "shop/safe": (["--prefix=shop/", "--scope=receive", "--scope=send"], True, "1d"),
        "kept": (["--scope=receive"], True, None),
        "plain": (["--scope=receive:plain"], False, None),
    }
    for name, (options, keep, remove_handled) in cases.items():
        sign_in(page, secret.token("new", "dana", *options))
        press(page.locator("#tabs"), "Queues", "link")
        press(page, "New queue")
        expect(page.get_by_text("Your token can't")).to_have_count(0 if remove_handled else 1)
        submit(page, "Create", {"Name": name})
        expect(region(page, "Cleanup")).to_be_visible()
        settings = node.get(f"/consumers/{name.replace('/', '%2F')}").json()
        assert (settings["keep"], settings.get("removeHandled")) == (keep, remove_handled)
        press(page, "Sign out")


def test_hung_job_that_blocks_its_group_is_found_and_cancelled_and_a_traceback_is_read(page, node, sandbox):
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="1d", ordered=True, attempts=1, lease="15s")
    hung, broken, _, _, blocked = send(node, 5)
    handler = (
        "import sys, time\n"
        "job = sys.stdin.read()\n"
        "if job == 'job 0': time.sleep(3600)\n"
        f"if job == 'job 1': raise ValueError({MARKUP!r})\n"
    )
    sandbox.write("handler.py", handler)
    command = [TANDEM, "work", "jobs", "--jobs", "2", "--", "python3", "handler.py"]
    worker = sandbox.start(*command, env={"TANDEM_URL": node.url})
    page.goto(f"{node.url}/#consumers?name=jobs&job={blocked}")
    jobs = region(page, "Jobs")
    expect(jobs).to_contain_text("It waits for another job of its group.")
    page.screenshot(path=sandbox.directory / "blocked.png", full_page=True)

    press(page, f"Show job #{hung}", "link")
    expect(jobs).to_contain_text(f" on {socket.gethostname()[:50]}")
    expect(jobs).to_contain_text(re.compile(rf":{worker.pid}, started \d+ s ago"))
    page.screenshot(path=sandbox.directory / "running.png", full_page=True)
    confirm(page, "Cancel job", "Stop the job")
    expect(jobs).to_contain_text(f"Job #{hung}Dead")
    page.get_by_label("Job ID").fill(f"{blocked}")
    expect(jobs).to_contain_text("It was acknowledged.")

    page.get_by_label("Job ID").fill(f"{broken}")
    expect(page.get_by_label("Failure detail")).to_contain_text("Traceback (most recent call last):")
    expect(page.get_by_label("Failure detail")).to_contain_text(f"ValueError: {MARKUP}")
    page.screenshot(path=sandbox.directory / "traceback.png", full_page=True)
    confirm(page, "Discard")
    expect(jobs).to_contain_text(f"Job #{broken}Discarded")


def test_waiting_jobs_are_retried_and_running_ones_cancelled_together(page, node):
    call(node, "PUT", JOBS, recipient="jobs", backoff=["1h"], lease="1h")
    send(node, 2)
    call(node, "POST", f"{JOBS}/nack", leases=[delivery["lease"] for delivery in lease(node, JOBS)], reason="down")
    page.goto(f"{node.url}/#consumers?name=jobs&state=waiting&reason=down")
    confirm(page, "Retry all matching", "Retry")
    expect(page.get_by_text("2 messages queued")).to_be_visible()
    assert len(leased_ids(node)) == 2
    page.goto(f"{node.url}/#consumers?name=jobs&state=leased")
    expect(page.get_by_role("button", name="Retry now")).to_have_count(0)
    confirm(page, "Cancel all", "Keep the jobs")
    assert node.get(JOBS).json()["leased"] == 2
    confirm(page, "Cancel all", "Stop the jobs")
    expect(page.get_by_text("2 jobs cancelled")).to_be_visible()
