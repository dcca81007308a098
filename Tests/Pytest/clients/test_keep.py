"""A new queue without a cleanup still keeps its unhandled jobs."""

import json
from typing import Any

import pytest
from harness import ROOT, Sandbox
from secured import Secret
from tandem_client import Rejected, Tandem

SCRIPT = f"""import {{ Tandem }} from "{ROOT}/Sources/Client/JavaScript/src/index.js";
const [url, token, name, settings] = process.argv.slice(2);
await new Tandem({{ url, token }}).queue(name).create({{ removeHandled: null, ...JSON.parse(settings) }});"""


@pytest.mark.parametrize("language", ["python", "javascript"])
def test_a_queue_gets_keep_unless_its_creator_or_its_token_rules_that_out(
    sandbox: Sandbox, secret: Secret, secure: dict[str, str], language: str, caplog: pytest.LogCaptureFixture
) -> None:
    def create(name: str, token: str, **settings: Any) -> tuple[bool, bool]:
        """Whether the queue exists with keep, and whether the library has warned."""
        if language == "python":
            caplog.clear()
            Tandem(**secure | {"token": token}).queue(name).create(remove_handled=None, **settings)
            warnings = caplog.text
        else:
            command = ["node", sandbox.write("create.mjs", SCRIPT), secure["url"], token, name, json.dumps(settings)]
            status, warnings = sandbox.attempt(*command, env={"NODE_EXTRA_CA_CERTS": secret.ca})
            assert status == 0, warnings
        return Tandem(**secure).queue(name).status()["keep"], "can lose unhandled jobs" in warnings

    kept, plain, inbox = (f"shop/{language}-{name}" for name in ("kept", "plain", "inbox"))
    assert create(kept, secure["token"]) == (True, False)
    assert create(plain, secure["token"], keep=False) == (False, False)
    user = secret.token("new", "user", "--scope", f"receive:{inbox}")
    with pytest.raises((Rejected, AssertionError), match="can change keep"):
        create(inbox, user, keep=True)
    assert create(inbox, user) == (False, True)
    assert create(inbox, user) == (False, False)
