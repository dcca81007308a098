"""One table of the responses of proxies, for the three libraries and the command."""

import json
import subprocess
from dataclasses import dataclass
from urllib.parse import quote, unquote, urlsplit

import pytest
from callers import BRIEF, CLIENTS, INTERCEPTED, OK, REJECTED, UNAVAILABLE, UNKNOWN, call
from harness import TANDEM, TIMEOUT, find_primary, wait_until
from proxy import Proxy
from tandem_client import Tandem
from workers import start_worker

TOKEN = "the-token"
QUEUE = "café/e mails.v2"
LOGIN = {"Location": "{login}/sign-in?state=SECRET&rd={path}"}
MOVED = {"Location": "{moved}{target}"}
OTHER_HOST = {"Location": "{other_host}{target}"}
LONG_AGO = {"Date": "Sun, 06 Nov 1994 08:49:37 GMT"}
ONLY_JAVASCRIPT = INTERCEPTED | {"javascript": "ok"}
FOREIGN_PROBLEM = json.dumps({"type": "about:blank", "title": "Not Found", "status": 404}).encode()

every_client = pytest.mark.parametrize("client", CLIENTS)


@dataclass
class Row:
    """A proxy gives this response to every request, after the responses with the statuses in `before`."""

    operation: str
    status: int
    headers: dict[str, str]
    expected: dict[str, str]
    before: tuple[int, ...] = ()


REDIRECTS = {
    "login 307": Row("send", 307, LOGIN, INTERCEPTED),
    "login 308": Row("read", 308, LOGIN, INTERCEPTED),
    "login 302": Row("read", 302, LOGIN, INTERCEPTED),
    "login on the same server": Row("send", 307, {"Location": "/sign-in?state=SECRET"}, INTERCEPTED),
    "login after a doubt": Row("send", 307, LOGIN, UNKNOWN, before=(502,)),
    "location in a 401": Row("send", 401, {"Location": "{login}{target}"}, REJECTED),
    "location in a 429": Row("send", 429, {"Location": "{login}{target}", "Retry-After": "3600"}, UNAVAILABLE),
    "move 307": Row("send", 307, OTHER_HOST, OK),
    "move 308": Row("read", 308, OTHER_HOST, OK),
    "move with another query": Row("read", 307, {"Location": "{moved}{path}?recipient=eve"}, OK),
    "move with a decoded path": Row("queue", 307, {"Location": "{moved}{decoded_path}"}, OK),
    "step 301": Row("read", 301, MOVED, OK),
    "step 302": Row("read", 302, MOVED, OK),
    "301 to another host": Row("read", 301, OTHER_HOST, INTERCEPTED),
    "302 for a write to another host": Row("send", 302, OTHER_HOST, INTERCEPTED),
    "303 to another host": Row("read", 303, OTHER_HOST, INTERCEPTED),
    "301 for a write": Row("send", 301, MOVED, ONLY_JAVASCRIPT),
}


@pytest.fixture(scope="module", autouse=True)
def named_queue(plain):
    plain.call("PUT", f"/consumers/{quote(QUEUE, safe='')}", {"recipient": "nobody"})


@pytest.fixture
def new_proxy(sandbox, plain):
    return lambda: sandbox.enter_context(Proxy(plain.url))


@pytest.fixture
def login(new_proxy):
    host = new_proxy()
    host.intercept = lambda _: (200, {"Content-Type": "text/html"}, b"<h1>Sign in</h1>")
    return host


def response_to(target, status, headers, **urls):
    path = urlsplit(target).path
    # nginx's $uri has the raw bytes of a name. The proxy sends each character as one byte.
    values = urls | {"target": target, "path": path, "decoded_path": unquote(path, "latin-1")}
    return status, {name: value.format(**values) for name, value in headers.items()}, b""


@every_client
@pytest.mark.parametrize("row", REDIRECTS.values(), ids=REDIRECTS)
def test_redirect(sandbox, new_proxy, login, client, row):
    front, moved = new_proxy(), new_proxy()
    urls = {"login": login.url, "moved": moved.url, "other_host": f"http://localhost:{moved.server_port}"}
    front.pages = list(row.before)
    front.intercept = lambda request: response_to(request.path, row.status, row.headers, **urls)
    expected = row.expected[client]
    keeps_trying = expected != "ok" and row.status != 429 and client in ("python", "javascript")
    options = {"timeout": BRIEF} if keeps_trying else {}

    result = call(sandbox, client, row.operation, front.url, QUEUE, TANDEM_TOKEN=TOKEN, **options)

    assert login.requests == []
    assert result.kind == expected, result.text
    if expected == "ok":
        assert moved.requests[0] == front.requests[0]
        assert moved.headers[0]["Authorization"] == f"Bearer {TOKEN}"
        return
    assert moved.requests == []
    if "sign-in" in row.headers["Location"]:
        assert "/sign-in" in result.text and "a proxy probably wants a login" in result.text
        assert "SECRET" not in result.text


@pytest.mark.parametrize("client", ["swift", "command"])
def test_relative_redirect_to_a_prefix(sandbox, new_proxy, client):
    front = new_proxy()

    def add_prefix(request):
        if not request.path.startswith("/v2/"):
            return response_to(request.path, 307, {"Location": "/v2{target}"})
        request.path = request.path.removeprefix("/v2")

    front.intercept = add_prefix
    assert call(sandbox, client, "send", front.url).kind == "ok"
    assert front.requests[-1][0] == "/v2/messages"


def test_status_command_follows_the_step(sandbox, new_proxy):
    front, moved = new_proxy(), new_proxy()
    front.intercept = lambda request: response_to(request.path, 301, MOVED, moved=moved.url)
    assert sandbox.attempt(TANDEM, "status", "--url", front.url) == (0, "")


@pytest.mark.parametrize("rule", ["redirect", "reject"])
def test_backup_names_the_primary(sandbox, rule):
    nodes = sandbox.cluster(3, "--not-primary", rule)
    primary = find_primary(nodes)
    backup = next(node for node in nodes if node is not primary)
    assert {client: call(sandbox, client, "send", backup.url).kind for client in CLIENTS} == OK
    assert len(primary.contents("bob")) == len(CLIENTS)


@every_client
def test_firewall_that_wants_a_user_agent(sandbox, new_proxy, client):
    front = new_proxy()
    front.intercept = lambda request: None if request.headers["User-Agent"] else (403, {}, b"")
    assert call(sandbox, client, "send", front.url).kind == "ok"
    library = "swift" if client == "command" else client
    assert {headers["User-Agent"] for headers in front.headers} == {f"tandem-client-{library}"}


@every_client
@pytest.mark.parametrize(
    "headers",
    [
        LONG_AGO | {"Retry-After": "Sun, 06 Nov 1994 09:49:37 GMT"},
        LONG_AGO | {"Retry-After": "Sunday, 06-Nov-94 09:49:37 GMT"},
        LONG_AGO | {"Retry-After": "Sun Nov  6 09:49:37 1994"},
        {"Retry-After": "Fri, 31 Dec 9999 23:59:59 GMT"},
    ],
    ids=["usual", "RFC 850", "asctime", "no Date"],
)
def test_retry_after_beyond_the_timeout_ends_the_call(sandbox, new_proxy, client, headers):
    front = new_proxy()
    front.intercept = lambda _: (429, headers, b"")
    # In this zone, a date that is mistaken for local time has passed.
    result = call(sandbox, client, "send", front.url, TZ="Asia/Tokyo")
    assert (result.kind, len(front.requests)) == (UNAVAILABLE[client], 1), result.text


@every_client
@pytest.mark.parametrize("operation", ["read", "send"])
def test_retry_after_of_one_proxy_delays_no_other_node(sandbox, new_proxy, client, operation):
    dead, recovering = new_proxy(), new_proxy()
    dead.intercept = lambda _: (502, {"Retry-After": "60"}, b"")
    recovering.pages = [503, 503]
    result = call(sandbox, client, operation, f"{dead.url},{recovering.url}")
    assert result.kind == "ok", result.text


@every_client
def test_a_token_is_never_sent_unencrypted_to_another_machine(sandbox, new_proxy, client):
    front = new_proxy()
    # This address reaches the proxy, but a client can't know that it is on the same machine.
    result = call(sandbox, client, "send", f"http://0.0.0.0:{front.server_port}", TANDEM_TOKEN=TOKEN)
    assert front.requests == [] and "would send the token unencrypted" in result.text
    address = f"127.0.0.1:{front.server_port}"
    assert call(sandbox, client, "send", address, timeout=BRIEF, TANDEM_TOKEN=TOKEN).kind != "ok"
    assert front.requests == []


@every_client
def test_retry_after_that_has_passed_or_is_invalid(sandbox, new_proxy, client):
    front = new_proxy()
    texts = ["Thu, 31 Dec 2099 23:00:00 GMT", "soon"]
    responses = ((503, {"Date": "Thu, 31 Dec 2099 23:00:01 GMT", "Retry-After": text}, b"") for text in texts)
    front.intercept = lambda _: next(responses, None)
    assert call(sandbox, client, "read", front.url).kind == "ok"


@every_client
@pytest.mark.parametrize("user", ["https://me:PASS", "me:PASS", "https://me:PASS/PASS", "https://me:PASS,PASS"])
def test_error_hides_the_password_of_a_url(sandbox, client, user):
    result = call(sandbox, client, "read", f"{user}@127.0.0.1:{sandbox.port()}")
    assert "user" in result.text and "PASS" not in result.text


def test_error_hides_the_password_of_an_argument(sandbox):
    url = f"https://me:PASS@127.0.0.1:{sandbox.port()}"
    for arguments in (["--url", f"{url}/path"], [url]):
        status, errors = sandbox.attempt(TANDEM, "status", *arguments)
        assert status == 2 and "[redacted]@127.0.0.1" in errors and "PASS" not in errors


@pytest.mark.parametrize("client", ["swift", "command"])
def test_error_keeps_the_problem_details_of_a_proxy(sandbox, new_proxy, client):
    front = new_proxy()
    problem = {"type": "about:blank", "title": "Forbidden", "status": 403, "detail": "The address is blocked."}
    front.intercept = lambda _: (403, {"Content-Type": "application/problem+json"}, json.dumps(problem).encode())
    result = call(sandbox, client, "read", front.url)
    assert result.kind == REJECTED[client]
    assert "Forbidden: The address is blocked." in result.text


@every_client
@pytest.mark.parametrize("page", ["login", "problem"])
def test_running_worker_outlasts_a_proxy(sandbox, plain, new_proxy, login, client, page):
    front = new_proxy()
    name = f"outlasts-{client}-{page}"
    plain.call("PUT", f"/consumers/{name}", {"recipient": name})

    def run_job():
        Tandem(plain.url).send("alice", name, {"name": "job", "do": ["return"]})

    def wait_for_acks():
        wait_until("the acks", lambda: worker.poll() or plain.get(f"/consumers/{name}").json()["backlog"] == 0)
        assert worker.poll() is None

    if client == "command":
        worker = sandbox.start(TANDEM, "work", name, "--url", front.url, "--", "true", stdin=subprocess.DEVNULL)
    else:
        worker = start_worker(sandbox, client, {"TANDEM_URL": front.url}, name)
    run_job()
    wait_for_acks()

    refused: list[str] = []

    def refuse(request):
        if len(refused) >= 4:
            return None
        refused.append(request.path)
        if page == "login":
            return response_to(request.path, 302, LOGIN, login=login.url)
        return 404, {"Content-Type": "application/problem+json"}, FOREIGN_PROBLEM

    front.intercept = refuse
    # A job ends the long poll that may have passed the proxy already.
    run_job()
    wait_until("the refusals", lambda: worker.poll() or len(refused) >= 4)
    run_job()
    wait_for_acks()


@pytest.mark.parametrize("status", [302, 307])
def test_work_command_exits_at_a_login_at_its_start(sandbox, new_proxy, login, status):
    front = new_proxy()
    front.intercept = lambda request: response_to(request.path, status, LOGIN, login=login.url)
    worker = sandbox.start(TANDEM, "work", QUEUE, "--url", front.url, "--", "true")
    assert worker.wait(TIMEOUT) == 1
    assert login.requests == []
