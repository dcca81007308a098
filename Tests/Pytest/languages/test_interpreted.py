"""Generated clients in PHP, Python, Ruby and TypeScript. The phase `integrations` runs this file."""

import shutil

from harness import recipe, wait_until
from test_generated import HERE, check_observations

PAGING = """
import sys
from urllib.parse import parse_qsl, urlsplit
import openapi_client as api

messages = api.MessagesApi(api.ApiClient(api.Configuration(host=sys.argv[1])))
position = {}
for _ in range(4):
    page = messages.receive_messages(wait="20s", limit=1, **position)
    print(page.messages[0].content)
    query = dict(parse_qsl(urlsplit(page.next).query))
    position = {"after": query["after"], "skip_gaps": "skip_gaps" in query}
"""


def generate(tool, node, generator):
    replacements = {"127.0.0.1:12345": node.address, "-g php": f"-g {generator}"}
    tool(recipe("Generate a client", replacements, 3, name="languages"))


def test_php(tool, secret, backup):
    generate(tool, backup, "php")
    check_observations(tool(f"php {HERE}/generated.php {backup.url} {secret.admin} {secret.ca}"), backup)


def test_python(tool, secret, backup):
    generate(tool, backup, "python")
    output = tool(f"python {HERE}/generated.py {backup.url} {secret.admin} {secret.ca}", {"PYTHONPATH": "tandem"})
    check_observations(output, backup)


def test_ruby(tool, secret, backup):
    generate(tool, backup, "ruby")
    output = tool(f"ruby -I tandem/lib {HERE}/generated.rb {backup.address} {secret.admin} {secret.ca}")
    check_observations(output, backup)
    # The client drops nil, unless the application encodes the JSON as the manual says.
    arrays = backup.get("/messages?recipient=arrays&content=json").json()["messages"]
    assert [message["content"] for message in arrays] == [[1, 2], [1, None, 2]]


def test_typescript(sandbox, tool, secret, backup):
    generate(tool, backup, "typescript-fetch")
    shutil.copy(HERE / "generated.ts", sandbox.directory)
    # Debian 12 has TypeScript 4.8, which infers no property from the generated checks with `in`.
    tool("tsc --strict --noImplicitAny false --skipLibCheck --target es2022 --module commonjs generated.ts")
    output = tool(f"node generated.js {backup.url} {secret.admin}", {"NODE_EXTRA_CA_CERTS": secret.ca})
    check_observations(output, backup, largest_integer=2**53 - 1)


def test_paging_passes_messages_whose_rule_outlasts_the_policy(sandbox, tool, node):
    node.call("PUT", "/retention/rules/long", {"recipient": "bob", "maxAge": "1d"})
    for content in ("one", "two", "three"):
        node.send(content)
        node.call("POST", "/messages", [{"sender": "alice", "recipient": "other", "content": "brief"}] * 5)
    node.call("PUT", "/retention", {"maxAge": "1s"})
    without_skip_gaps = f"/messages?after={list(node.messages('bob'))[-1]['id']}"
    wait_until("a gap", lambda: node.request("GET", without_skip_gaps).status_code == 410)
    node.send("four")
    generate(tool, node, "python")
    output = tool(f"python {sandbox.write('paging.py', PAGING)} {node.url}", {"PYTHONPATH": "tandem"})
    assert output.split() == ["one", "two", "three", "four"]
