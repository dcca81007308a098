"""`ifLast` reveals a recipient's last ID only to a token that may read that recipient."""

from secured import Secret
from test_noninterference import sign
from twins import SECRET, Request, Twins
from world import Observer


def test_a_condition_reveals_nothing_without_a_read_scope(sandbox):
    secret = Secret(sandbox)
    twins = Twins(sandbox, secret, ["busy", "idle"])
    twins.administer("PUT", "/consumers/busy", {"recipient": "busy"})
    last = twins.administer("POST", "/messages", {"sender": "ann", "recipient": SECRET, "content": "x"}).json()["id"]
    draft = {"sender": "ann", "recipient": "busy", "content": "a guess"}

    def ask(scopes, route, body, guess):
        token = sign(secret, Observer("ann", ["send:ann", *scopes], recipients=[], senders=[], received=[]))
        return twins.ask(Request("POST", route, query={"ifLast": guess}, body=body), token)

    for scopes in ([], ["sent:ann", "receive:ann"], ["work:busy"], ["read:idle"]):
        for route, body in (("/messages", draft), ("/messages/batch", [draft])):
            for guess in (0, last, last + 1):
                left, right = ask(scopes, route, body, guess)
                assert left == right and left.status == 403, (scopes, route, guess)

    assert [each.json()["lastId"] for each in ask(["read:busy"], "/messages", draft, last + 1)] == [last, 0]
