"""The model of docs/use/chat.md, as Tests/Tools/phases/urlsession has built it."""

import signal
import time

import pytest
from clients.link import Link
from harness import find_primary, kill, wait_until
from phone import ROOM, Phone
from secured import Secret
from tandem_client import Tandem


class OrderedPhone(Phone):
    """Checks that new messages only ever appear at the end."""

    shown: list[str] = []

    def screen(self):
        screen = super().screen()
        messages = screen.get("messages", [])
        assert messages[: len(self.shown)] == self.shown
        self.shown = messages
        return screen | {"count": len(messages)}


@pytest.mark.timeout(600)
def test_the_model_shows_each_message_once_and_in_order(sandbox, report):
    secret = Secret(sandbox)
    # With --proxy, tokens need no TLS.
    nodes = secret.cluster("--proxy=127.0.0.1")
    cluster = Tandem([f"http://{node.address}" for node in nodes], token=secret.admin, timeout=60)
    phone = OrderedPhone(sandbox, nodes, secret.token("key", "chat"))
    phone.open(ROOM)
    sent: list[str] = []

    def chat(count):
        for _ in range(count):
            sent.append(f"message {len(sent)}")
            if len(sent) % 5 == 0:
                phone.send(sent[-1])
            else:
                cluster.send("user:bob", ROOM, sent[-1], attributes={"kind": "text"})

    def catch_up():
        return phone.wait_for(isOnline=True, count=len(sent), unsent=0)

    catch_up()
    chat(100)
    primary = find_primary(nodes)
    kill(primary.process)
    chat(100)
    catch_up()
    primary.launch()

    phone.set_links(Link.silence)
    until_offline = phone.wait_for(isOnline=False)
    chat(100)
    time.sleep(60)
    phone.wait_for(isOnline=False, unsent=20)
    phone.set_links(Link.cut)
    phone.set_links(Link.restore)
    until_current = catch_up()

    # The app is suspended during a reconnect, for longer than its timeout.
    phone.set_links(Link.cut)
    phone.wait_for(isOnline=False)
    phone.app.send_signal(signal.SIGSTOP)
    phone.set_links(Link.restore)
    chat(100)
    time.sleep(17)
    phone.app.send_signal(signal.SIGCONT)
    catch_up()

    failures = [sandbox.write(f"fail-{number}", "") for number in (1, 2)]
    cluster.request("POST", "/revocations", {"issuer": "chat", "subject": "alice"})
    # A revocation covers the tokens of its whole second.
    revoked = int(time.time())
    wait_until("the next second", lambda: int(time.time()) > revoked)
    phone.write_token()
    chat(100)
    catch_up()
    assert not any(failure.exists() for failure in failures)

    assert phone.shown == [message["content"] for message in cluster.messages(recipient=ROOM)]
    assert sorted(phone.shown) == sorted(sent) and len(sent) == 500
    assert [text for text in phone.shown if text in sent[4::5]] == sent[4::5]
    report(f"Offline {until_offline:.1f} s after the links fell silent, and current {until_current:.1f} s after them")


def test_an_app_that_starts_offline_loads_its_list_later(sandbox):
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path, "--proxy=127.0.0.1")
    cluster = Tandem(f"http://{node.address}", token=secret.admin, timeout=60)
    cluster.send("user:carol", "user:alice", "hello", attributes={"kind": "text"})
    for number in range(3):
        sandbox.write(f"fail-{number}", "")
    Phone(sandbox, [node], secret.token("key", "chat")).wait_for(isOnline=True, unread={"user:carol": 1})
