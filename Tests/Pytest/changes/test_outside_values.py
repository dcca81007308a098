"""Variables, set-up files and imports neither change their meaning nor reveal a secret."""

import json
import subprocess

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, kill, wait_for_http

LEFTOVERS = {
    '"ops"': r'"\"ops\""; remove the quotes',
    "'ops'": "remove the quotes",
    "ops # on call": "remove the comment",
    "ops ": '"ops "; remove the white space',
    "ops\r": r'"ops\r"; remove the carriage return',
}


def tandem(node: Node, *arguments: str, env: dict[str, str] | None = None, text: str = "") -> tuple[int, str, str]:
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    process = node.sandbox.start(TANDEM, *arguments, f"--url={node.url}", env=env, **pipes)
    output, errors = process.communicate(text, timeout=TIMEOUT)
    return process.returncode, output, errors


def test_a_path_or_a_name_with_the_syntax_of_a_file_is_refused(node: Node) -> None:
    for value, advice in LEFTOVERS.items():
        status, _, errors = tandem(node, "send", "--from=a", "text", env={"TANDEM_TO": value})
        assert status == 2 and "TANDEM_TO is" in errors and advice in errors, errors
        listen = f"--listen=127.0.0.1:{node.sandbox.port()}"
        status, errors = node.sandbox.attempt(TANDEM, "serve", listen, env={"TANDEM_DATA": value})
        assert status == 2 and advice in errors and not (node.sandbox.directory / value).exists(), errors
    for name in ["#general", "room #5", '"Bob" <bob@example.com>', "o'brien"]:
        assert tandem(node, "send", "--from=a", "text", env={"TANDEM_TO": name})[0] == 0
    assert tandem(node, "send", "--from=a", '--to="ops"', "text", env={"TANDEM_TO": '"ops"'})[0] == 0


def test_a_directory_with_such_a_name_still_opens_if_it_has_data(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, "--data=data\r")
    node.call("POST", "/messages?sender=a&recipient=bob", 1)
    kill(node.process)
    node.flags.remove("--data=data\r")
    sandbox.start(TANDEM, "serve", *node.flags, env={"TANDEM_DATA": "data\r"})
    wait_for_http(f"{node.url}/readyz")
    assert node.contents("bob") == ["1"]


def test_the_variable_of_the_sender_filters_no_inbox(node: Node) -> None:
    assert tandem(node, "send", "--to=alice", "hello", env={"TANDEM_FROM": "bob"})[0] == 0
    assert "bob → alice: hello" in tandem(node, "receive", "--to=alice", env={"TANDEM_FROM": "alice"})[1]
    assert tandem(node, "receive", "--to=alice", "--from=alice")[1] == ""


@pytest.mark.parametrize("user", ["http://me:PASS/PASS", "me:PASS", "https://me:PASS,PASS=PASS"])
def test_no_error_shows_the_password_of_a_url(sandbox: Sandbox, user: str) -> None:
    url = f"{user}@127.0.0.1:{sandbox.port()}"
    values = {"voter": f"a={url}", "witness": f"w={url}", "join": url, "listen": url, "cors-origin": url}
    runs: list[tuple[list[str], dict[str, str]]] = [([url], {}), ([f"--voter={url}"], {})]
    runs += [([], {f"TANDEM_{name.upper().replace('-', '_')}": value}) for name, value in values.items()]
    for arguments, env in runs:
        status, errors = sandbox.attempt(TANDEM, "serve", *arguments, env=env)
        assert status == 2 and "pass" not in errors.lower(), errors


def test_an_export_hides_a_push_url_and_applies_without_it(sandbox: Sandbox) -> None:
    origin = f"http://127.0.0.1:{sandbox.port()}"
    [node] = sandbox.cluster(1, f"--push-to={origin}")
    urls = {"chat": f"{origin}/services/SECRET", "query": f"{origin}?key=SECRET", "plain": f"{origin}/"}
    for name, url in urls.items():
        status, _, errors = tandem(node, "queue", "create", name, f"--push={url}", "--push-header=X-Team: ops")
        assert status == 0, errors

    def apply(text: str, *options: str, **env: str) -> tuple[int, str]:
        status, output, errors = tandem(node, "apply", "-f", "-", *options, env=env, text=text)
        assert "SECRET" not in output + errors
        return status, output + errors

    def stored_url() -> str:
        return str(node.get("/consumers/chat").json()["push"]["url"])

    _, file, errors = tandem(node, "export", "--json")
    assert "SECRET" not in file and errors == ""
    setup = json.loads(file)
    pushes = [queue["push"]["url"] for queue in setup["queues"].values()]
    assert pushes == [{"env": "PUSH_CHAT_URL"}, urls["plain"], {"env": "PUSH_QUERY_URL"}]
    assert apply(file) == (0, "No changes.\n")

    setup["queues"]["chat"]["attempts"] = 3
    setup["queues"]["chat"]["push"]["rate"] = 5
    assert apply(json.dumps(setup))[0] == 0 and stored_url() == urls["chat"]
    assert "PUSH_CHAT_URL is not set" in apply(file, "--update-secrets", PUSH_CHAT_X_TEAM="ops")[1]
    assert apply(file, PUSH_CHAT_URL=f"{origin}/SECRET2")[0] == 0 and stored_url() == f"{origin}/SECRET2"

    node.call("DELETE", "/consumers/chat")
    status, errors = apply(file)
    assert status == 1 and "PUSH_CHAT_URL is not set" in errors
    assert apply(file, PUSH_CHAT_URL=urls["chat"], PUSH_CHAT_X_TEAM="ops")[0] == 0 and stored_url() == urls["chat"]


def test_a_set_up_file_with_no_break_spaces_creates_nothing(node: Node) -> None:
    status, _, errors = tandem(node, "apply", "-f", "-", text="version: 2\nqueues:\n \u00a0mail: {}\n")
    assert status == 1 and "-:3: The line has the character U+00A0 (no-break space)" in errors, errors


def test_an_import_skips_expired_lines_and_warns_of_timestamps(node: Node) -> None:
    lines = [
        {"content": str(n), "timestamp": "2019-01-01T00:00:00Z", "expires": f"{2001 + n // 50 + n % 2 * 100}-01-01"}
        for n in range(600)
    ]
    status, _, errors = tandem(node, "send", "--json", "--from=a", "--to=bob", text=json.dumps(lines))
    assert status == 0 and "skipped: 300." in errors and errors.count('the field "timestamp"') == 1, errors
    stored = node.get("/messages?limit=1000").json()["messages"]
    assert [message["content"] for message in stored] == [str(n) for n in range(1, 600, 2)]


def test_a_repeated_import_stores_only_the_corrected_and_the_added_lines(node: Node) -> None:
    def run(*contents: str | None) -> int:
        text = "\n".join(json.dumps({"sender": "a", "recipient": "bob", "content": content}) for content in contents)
        return tandem(node, "send", "--json", "--keep-going", "--idempotency-key=import", text=text)[0]

    assert run(None, "2", "3", None, "5") == 1
    assert run("1", "2", "3", "4", "5", "6") == 0
    assert node.contents("bob") == ["2", "3", "5", "1", "4", "6"]
