"""Who gets a worker's error, and for how long."""

import http.server
import threading

import pytest
from harness import Node, Sandbox, wait_until
from secured import Secret
from test_known_leaks import hide, node, read, secret, send

__all__ = ["node", "secret"]

ERROR = "postgres://app:hunter2@db refused zelda"


def fail(node: Node, queue: str, is_dead: bool = True) -> None:
    [delivery] = node.call("POST", f"/consumers/{queue}/lease?wait=20s", {}).json()["deliveries"]
    failure = {"leases": [delivery["lease"]], "reason": ERROR, "detail": ERROR, "dead": is_dead}
    node.call("POST", f"/consumers/{queue}/nack", failure)


@pytest.mark.parametrize("end", ["deleted", "expired", "hidden"])
def test_an_error_goes_with_its_job(node: Node, end: str) -> None:
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "keep": False})
    job = send(node, "app", "jobs", "zelda", expires="2s" if end == "expired" else "1h")
    fail(node, "jobs")
    routes = ["/consumers/jobs/activity", "/backlogs", "/consumers/jobs/open", f"/consumers/jobs/messages/{job}"]
    assert "zelda" in node.get(routes[0]).text or node.request("GET", f"/messages/{job}").status_code == 410
    if end == "deleted":
        node.call("DELETE", f"/messages/{job}")
    elif end == "hidden":
        for _ in range(2):
            send(node, "app", "jobs")
        hide(node, "jobs", job)
    wait_until("the job's end", lambda: not node.request("GET", f"/messages/{job}").ok)
    assert [route for route in routes if "zelda" in node.get(route).text] == []


def test_the_overview_does_not_fall_back_to_the_error_of_a_deleted_job(node: Node) -> None:
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs"})
    send(node, "app", "jobs")
    [delivery] = node.call("POST", "/consumers/jobs/lease", {}).json()["deliveries"]
    node.call("POST", "/consumers/jobs/nack", {"leases": [delivery["lease"]], "dead": True})
    job = send(node, "app", "jobs", "zelda")
    fail(node, "jobs")
    assert node.get("/backlogs").json()["backlogs"][0]["reason"] == ERROR
    node.call("DELETE", f"/messages/{job}")
    [row] = node.get("/backlogs").json()["backlogs"]
    assert row["attention"] == ["dead"] and "reason" not in row


class Refusal(http.server.BaseHTTPRequestHandler):
    """Quotes the request in an error."""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(500)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_the_response_to_a_push_goes_with_its_job(sandbox: Sandbox) -> None:
    with http.server.HTTPServer(("127.0.0.1", 0), Refusal) as receiver:
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{receiver.server_port}"
        [pusher] = sandbox.cluster(1, f"--push-to={url}")
        push = {"url": url, "headers": {"Authorization": "Bearer token"}}
        pusher.call("PUT", "/consumers/jobs", {"recipient": "jobs", "attempts": 1, "push": push})
        job = send(pusher, "app", "jobs", "zelda")
        wait_until("the failure", lambda: "zelda" in pusher.get("/consumers/jobs").text)
        receiver.shutdown()
    pusher.call("DELETE", f"/messages/{job}")
    failure = pusher.get("/consumers/jobs").json()["push"]["lastFailure"]
    assert failure["status"] == 500 and "response" not in failure


@pytest.mark.parametrize(
    ("scopes", "gets_errors"),
    [
        (["read:news", "read:failed"], False),
        (["read"], True),
        (["receive:news", "read:failed"], True),
        (["read:news", "receive:failed"], True),
    ],
)
def test_the_readers_of_a_topic_get_no_errors(node: Node, secret: Secret, scopes: list[str], gets_errors: bool) -> None:
    auth = ("", secret.token("new", "page", "--scope", *scopes))
    node.call("PUT", "/consumers/news", {"recipient": "news", "deadTo": "failed", "backoff": ["1h"]})
    node.call("PUT", "/consumers/failed", {"recipient": "failed"})
    moved = send(node, "app", "news")
    fail(node, "news")
    [delivery] = node.call("POST", "/consumers/failed/lease?wait=20s", {}).json()["deliveries"]
    copy = delivery["message"]["id"]
    waiting = send(node, "app", "news")
    fail(node, "news", is_dead=False)
    routes = [f"/consumers/news/{rest}" for rest in ("open", "activity", f"messages/{moved}", f"messages/{waiting}")]
    routes += ["/consumers/failed/open", f"/consumers/failed/messages/{copy}", f"/messages/{copy}"]
    assert [route for route in routes if ("hunter2" in str(read(node, route, auth))) != gets_errors] == []
    assert [item["state"] for item in read(node, "/consumers/news/open", auth)["open"]] == ["waiting"]
    for guess in "hunter2", "hunter3":
        search = node.request("GET", f"/consumers/news/open?reason={guess}", auth=auth)
        assert search.status_code == (200 if gets_errors else 403)
