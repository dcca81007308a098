"""Seeded requests that change the set-up: valid and invalid ones, on so few names that they often meet."""

import random
from typing import Any

JSON = dict[str, Any]
NAMES = ["app.a", "app.b", "app.c", "other"]
# It gets no messages, so the node sends no webhook.
PUSHED = "app.pushed"
# The options of `tandem token new`. The first token is an administrator's.
TOKENS = [
    ["--scope", "admin"],
    ["--scope", "send", "receive", "--to-any"],
    ["--scope", "send", "receive", "--prefix", "app."],
    ["--scope", "receive:app.a", "receive:app.b", f"receive:{PUSHED}"],
    ["--scope", "work:app.a", "read:app.b"],
]


class RandomChanges(random.Random):
    """Each change has the form of an entry in the body of `POST /preview`."""

    push_url: str = ""

    def token(self, tokens: list[str]) -> str:
        return tokens[0] if self.random() < 0.5 else self.choice(tokens[1:])

    def change(self) -> JSON:
        kinds = [self.queue, self.action, self.pushed, self.policy, self.rule, self.hook, self.recurring]
        method, path, body = self.choices(kinds, [12, 4, 2, 1, 3, 2, 3])[0]()
        if method == "DELETE":
            return {"method": method, "path": path}
        mistakes: list[JSON] = [{"colour": "red"}, {"paused": "yes"}]
        return {"method": method, "path": path, "body": body | self.rarely(*mistakes)}

    def changes(self) -> list[JSON]:
        """An atomic list, which is often a rename."""
        if self.random() < 0.5:
            return [self.change() for _ in range(self.randint(1, 3))]
        old, new = self.sample(NAMES, 2)
        kinds: list[JSON] = [{"removeHandled": "1d"}, {"keep": True}]
        body = self.choice(kinds) | {"recipient": self.choice([old, old, new])}
        creation = {"method": "PUT", "path": f"/consumers/{new}", "body": body}
        return [creation, {"method": "DELETE", "path": f"/consumers/{old}"}]

    def rarely(self, *fields: JSON) -> JSON:
        return self.choice(fields) if self.random() < 0.12 else {}

    def method(self) -> str:
        return self.choices(["PUT", "PATCH", "DELETE"], [5, 3, 2])[0]

    def queue(self) -> tuple[str, str, JSON]:
        name, method = self.choice(NAMES), self.method()
        filters: list[JSON] = [{"recipient": self.choice(NAMES)}, {"recipients": self.sample(NAMES, 2)}]
        filters += [{"recipientPrefix": "app."}, {"recipient": name, "match": {"kind": "x"}}]
        own: JSON = {"recipient": name} if method == "PUT" else {}
        kinds: list[JSON] = [{"removeHandled": "1d"}, {"removeHandled": "1d"}, {"keep": True}, {}]
        body = self.choice([own] * 4 + filters) | self.choice(kinds) | {"lease": self.choice(["1h", "2h"])}
        body |= self.rarely({"draining": False}, {"draining": True}, {"draining": None})
        body |= self.rarely({"after": None}, {"after": 1}, {"after": "latest"}, {"after": 10**9})
        body |= self.rarely({"deadTo": "app.dead"}, {"keep": False}, {"attempts": -1}, {"paused": True})
        query = self.choice(["", "?skip=true"]) if method == "PATCH" else ""
        return method, f"/consumers/{name}{query}", body

    def action(self, names: list[str] = NAMES) -> tuple[str, str, JSON]:
        path = f"/consumers/{self.choice(names)}"
        if self.random() < 0.6:
            position = {"after": self.choice([0, 0, self.randint(1, 50), "latest", 10**9, "soon"])}
            return "POST", f"{path}/seek", position | self.choice([{}, {"skip": True}, {"skip": False}])
        bodies: list[JSON] = [{}, {"discard": True}, {"ids": [1]}, {"reason": "x"}, {"moved": True}, {"toAll": True}]
        return "POST", f"{path}/redrive", self.choice(bodies)

    def pushed(self) -> tuple[str, str, JSON]:
        if self.random() < 0.5:
            return self.action([PUSHED])
        url = self.choice([self.push_url] * 3 + ["no URL"])
        return self.method(), f"/consumers/{PUSHED}", {"recipient": PUSHED, "push": {"url": url}}

    def policy(self) -> tuple[str, str, JSON]:
        bodies: list[JSON] = [{"maxAge": "30d"}, {"maxAge": None}, {"maxMessages": 10**6}, {"maxBytes": 1}, {}]
        return "PUT", "/retention", self.choice(bodies) | self.rarely({"whenFull": "drop"}, {"whenFull": "wait"})

    def rule(self) -> tuple[str, str, JSON]:
        scopes: list[JSON] = [{"recipient": "app.a"}, {"recipient": "other"}, {"recipientPrefix": "app."}, {}]
        limits: list[JSON] = [{"maxAge": "7d"}, {"maxMessages": 10**6}, {"whenFull": "drop"}, {"paused": True}, {}]
        return self.method(), f"/retention/rules/{self.choice('xy')}", self.choice(scopes) | self.choice(limits)

    def hook(self) -> tuple[str, str, JSON]:
        body: JSON = {"recipient": self.choice(NAMES), "provider": self.choice(["github", "gitlab", "standard"])}
        body |= self.choice([{"secrets": ["secret"]}, {"secrets": ["secret"]}, {}])
        return self.choice(["PUT", "PUT", "DELETE"]), f"/hooks/{self.choice(NAMES[2:])}", body

    def recurring(self) -> tuple[str, str, JSON]:
        method = self.method()
        times: list[JSON] = [{"every": "30d"}, {"every": "20d"}, {"cron": "0 0 29 2 *"}, {"cron": "often"}]
        message = {"sender": self.choice(NAMES), "recipient": self.choice(NAMES), "content": "tick"}
        body = self.choice(times) | {"message": message} | self.rarely({"timeZone": "Nowhere"}, {"message": None})
        if method == "PATCH" and self.random() < 0.5:
            body = {"paused": self.random() < 0.5}
        return method, f"/recurring/{self.choice(NAMES[2:])}", body

    def messages(self) -> list[JSON]:
        job = {"sender": "shop", "content": "job"}
        return [job | {"recipient": self.choice(NAMES), "attributes": {"kind": self.choice("xy")}} for _ in range(3)]
