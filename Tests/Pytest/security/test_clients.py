"""Third-party clients verify the cluster's certificate and continue after the primary is killed."""

import json
import subprocess

import pytest
import requests
from harness import TIMEOUT, find_primary, kill, launch_chromium, wait_until
from playwright.sync_api import Error, sync_playwright
from secured import Load, Secret


def test_curl_works_with_a_secured_cluster(sandbox):
    secret = Secret(sandbox)
    nodes = secret.cluster()
    primary = find_primary(nodes)
    url = next(node.url for node in nodes if node is not primary) + "/messages?recipient=bob"
    assert sandbox.start("curl", "-s", url, stdout=subprocess.DEVNULL).wait(TIMEOUT) == 60, "the CA is not trusted yet"
    token = secret.token("new", "script", "--scope", "send:alice", "receive:bob", "--to=bob")
    curl = ["curl", "-sSfN", "--cacert", secret.ca, "--oauth2-bearer", token]
    stream = sandbox.start(*curl, "--max-time", str(TIMEOUT), f"{url}&follow=true", stdout=subprocess.PIPE)
    received = (json.loads(line) for line in stream.stdout if line.strip())

    def send(text):
        options = ["--retry", "5", "-H", f"Idempotency-Key: {text}", "-d", text]
        return json.loads(sandbox.run(*curl, *options, f"{url}&sender=alice"))

    before = send("before")
    assert next(received) == before
    kill(primary.process)
    assert send("before") == before
    assert send("after") == next(received)


def test_token_signed_with_pyjwt_is_accepted(sandbox):
    secret = Secret(sandbox)
    nodes = secret.cluster("--rate=0")
    primary, alice = find_primary(nodes), secret.user_token("alice")
    with pytest.raises(requests.exceptions.SSLError):
        primary.request("GET", "/livez", verify=True)
    with Load(nodes, secret.ca, alice) as load:
        load.advance()
        kill(primary.process)
        load.advance()
    primary.restart()
    for node in nodes:
        node.use_tls(secret.ca, secret.user_token("bob"))
        assert node.request("GET", "/messages?recipient=bob", auth=("", alice)).status_code == 403
    load.verify()


def test_event_source_works_with_a_secured_cluster(sandbox, origin):
    secret = Secret(sandbox)
    nodes = secret.cluster("--cors-origin", origin)
    primary = find_primary(nodes)
    backup = next(node for node in nodes if node is not primary)
    playwright, home = sandbox.enter_context(sync_playwright()), {"HOME": str(sandbox.directory)}
    with launch_chromium(playwright, env=home) as browser, pytest.raises(Error, match="ERR_CERT_AUTHORITY_INVALID"):
        browser.new_page().goto(primary.url)
    secret.trust_in_chromium()
    page = sandbox.enter_context(launch_chromium(playwright, env=home)).new_page()
    page.goto(origin)
    script = """urls => window.streams = urls.map((url) => {
        const source = new EventSource(url), events = []
        source.onmessage = (event) => events.push(JSON.parse(event.data).content)
        source.addEventListener("unauthorized", (event) => events.push(event.type))
        return events
    })"""
    path = f"/messages?recipient=bob&access_token={secret.user_token('bob')}"
    page.evaluate(script, [backup.url + path, primary.url + path])

    def expect_events(*streams):
        wait_until(f"the events {streams}", lambda: page.evaluate("streams") == list(streams))

    primary.send("before")
    expect_events(["before"], ["before"])
    kill(primary.process)
    find_primary([node for node in nodes if node is not primary]).send("after")
    expect_events(["before", "after"], ["before"])
    primary.restart()
    expect_events(["before", "after"], ["before", "after"])
    assert backup.request("POST", "/revocations", json={"issuer": "shop", "subject": "bob"}).ok
    expect_events(*[["before", "after", "unauthorized"]] * 2)
