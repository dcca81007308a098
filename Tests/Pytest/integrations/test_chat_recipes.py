"""The recipes of docs/use/chat.md that the example does not use, and the example behind two proxies."""

import re
import shlex
import time
from types import SimpleNamespace

import jwt
from harness import TANDEM, Sandbox, recipe, wait_until
from playwright.sync_api import expect
from test_chat import chat, expect_texts, say, text, track_streams
from test_proxies import HOST, start_proxy

__all__ = ["chat"]
CONNECT = """async (options) => {
    const { Tandem } = await import("/tandem-client/index.js");
    window.tandem = new Tandem(options);
}"""
REACT_APP = """
import React from "react";
import { createRoot } from "react-dom/client";
import { useTexts } from "./hook.js";

function Room({ room }) {
  const { texts, error } = useTexts(window.tandem, room);
  window.hasMixedRooms ||= texts.some(({ recipient }) => recipient !== room);
  return <div id="lines">{error?.type}{texts.map(({ id, content }) => <p key={id}>{content}</p>)}</div>;
}
const root = createRoot(document.body.appendChild(document.createElement("div")));
window.show = (room) => root.render(<React.StrictMode>ELEMENT</React.StrictMode>);
"""


def open_client(chat, node, *scopes):
    """A page that has only a client, as `tandem`."""
    now = int(time.time())
    claims = {"iss": "chat", "sub": "alice", "iat": now, "exp": now + 600, "scope": scopes}
    tab = chat.context.new_page()
    tab.goto(f"http://app.test:{chat.port}/tandem-client/")
    tab.evaluate(CONNECT, {"url": node.url, "token": jwt.encode(claims, chat.secret.token("key", "chat"))})
    return tab


def test_the_react_hook_shows_each_text_once_and_holds_one_stream(chat, sandbox):
    node = chat.start()[0]
    sandbox.write("hook.js", recipe("React", {}, name="chat"))
    sandbox.write("app.jsx", REACT_APP.replace("ELEMENT", recipe("React", {}, 1, name="chat")))
    sandbox.run("env", "NODE_PATH=/usr/share/nodejs", "esbuild", "app.jsx", "--bundle", "--outfile=app.js")
    streams = track_streams(chat.context)
    tab = open_client(chat, node, "read:room:a", "read:room:b")
    tab.add_script_tag(path=sandbox.directory / "app.js")
    for room in ["room:a", "room:b"]:
        node.call("POST", "/messages", text("user:bob", room, f"stored in {room}"))
        tab.evaluate("room => show(room)", room)
        expect_texts([tab], [f"stored in {room}"])
        signal = {"sender": "user:bob", "recipient": room, "content": {"signal": True}}
        node.call("POST", "/messages", [signal, text("user:bob", "room:a", "live"), text("user:bob", "room:c", "no")])
        # React throws if it must render an object.
        node.call("POST", "/messages", text("user:bob", room, {"not": "a string"}))
        node.call("POST", "/messages", text("user:bob", room, "last"))
        expect_texts([tab], [f"stored in {room}", *(["live"] if room == "room:a" else []), "last"])
        assert len(streams) == 1
    tab.evaluate("show('room:c')")
    expect(tab.locator("#lines")).to_have_text("scope-missing")
    assert tab.evaluate("hasMixedRooms") is False


def test_a_read_receipt_names_the_latest_text_that_the_partner_has_seen(chat):
    node = chat.start()[0]
    chat.open("bob", "alice")
    alice = open_client(chat, node, "read:seen:bob:alice")
    code = recipe("Read receipts", {"showAsRead": "ids.push"}, name="chat")

    def expect_receipt(message):
        load = f"async () => {{ const ids = []; {code} return ids }}"
        wait_until("the receipt", lambda: alice.evaluate(load) == [message["id"]])

    for content in ["one", "two"]:
        expect_receipt(node.call("POST", "/messages", text("user:alice", "user:bob", content)).json())


def test_signals_displace_no_text_under_the_documented_rule(sandbox):
    [node] = sandbox.cluster(1)
    sandbox.run(TANDEM, *shlex.split(recipe("Limit the history", {}, name="chat"))[1:], "--url", node.url)
    node.call("PUT", "/retention/rules/counted", {"recipient": "room:counted", "maxMessages": 3})
    for room in ["room:general", "room:counted"]:
        signal = {"sender": "user:bob", "recipient": room, "content": {"signal": True}, "expires": "1h"}
        node.call("POST", "/messages", [text("user:bob", room, "hello"), *[signal] * 3])
    wait_until("the limit by count", lambda: "hello" not in node.contents("room:counted"))
    assert "hello" in node.contents("room:general")


def add_nginx(sandbox, url):
    """The URL of an unconfigured nginx in front of another proxy."""
    directory = sandbox.directory / "outer"
    directory.mkdir()
    return sandbox.enter_context(Sandbox(directory)).default_nginx(SimpleNamespace(url=url))


def test_the_documented_nginx_streams_behind_another_one(chat, sandbox):
    nodes = chat.secret.cluster("--proxy", "127.0.0.1", "--host", HOST, *chat.flags)
    chat.serve(add_nginx(sandbox, start_proxy("nginx", sandbox, nodes).base_url), TOKEN_SECONDS="600")
    tab = chat.open("alice", "bob")
    say(tab, "hello")
    expect_texts([tab], ["hello"])


def test_a_page_behind_a_buffering_proxy_names_the_cause(chat, sandbox):
    [node] = sandbox.cluster(1, "--secret", chat.secret.path, "--proxy", "127.0.0.1", *chat.flags)
    chat.serve(add_nginx(sandbox, sandbox.default_nginx(node)), TOKEN_SECONDS="600")
    tab = chat.open("alice", "bob", "offline")
    expect(tab.get_by_role("status")).to_have_attribute("title", re.compile("proxy may be buffering"))
