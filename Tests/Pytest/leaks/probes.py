"""The requests of an observer. Many contain a guess of the secret word, which is right on only one node."""

import itertools

from twins import Request, lease_of
from world import CHANGED_QUEUE, CODES, FAILED_JOBS, JOBS, OTHER_USER, PREFIX, SUPPORT, USER

SPARE = f"{PREFIX}spare"
OWN_NAMES = [USER, JOBS, CODES]
# How many random requests each operation gets. Those that return messages have the most ways to leak.
ROUNDS = {("GET", "/messages"): 300, ("GET", "/conversations"): 30, ("GET", "/recipients"): 30}
USUAL_ROUNDS = 8
LISTS_OF_NAMES = ("/consumers", "/hooks", "/recipients", "/recurring", "/retention/rules")


class Probes:
    def __init__(self, world, words, token, random):
        self.world = world
        self.words = words
        self.token = token
        self.random = random
        self.name = world.observer.name
        self.outsiders = [f"bank-{word}{suffix}" for word in [*words, "public"] for suffix in ("", "-codes")]
        self.names = [*OWN_NAMES, CHANGED_QUEUE, OTHER_USER, FAILED_JOBS, SUPPORT, *self.outsiders]
        self.prefixes = [PREFIX, "b", *(f"bank-{word[0]}" for word in words)]
        self.ids = list(range(1, world.twins.both[0].last_index() + 1))
        self.values = self.query_values()

    # Requests that are aimed at the secrets

    def lookups(self):
        """Reads every message and every job."""
        for message in self.ids:
            yield Request("GET", "/messages/{id}", {"id": message})
        for schedule in self.world.schedules:
            yield Request("GET", "/scheduled/{id}", {"id": schedule})
        for queue in [*OWN_NAMES, CHANGED_QUEUE]:
            yield Request("GET", "/consumers/{name}/open", {"name": queue})
            for job in self.world.jobs[queue]:
                yield Request("GET", "/consumers/{name}/messages/{id}", {"name": queue, "id": job})

    def searches(self):
        """Lists with every filter from before the first hidden message, and searches with each guess."""
        start = {"after": self.world.hidden[0] - 1}
        for selection in self.filters():
            yield Request("GET", "/messages", query=selection | start)
        for name, parameter, word in itertools.product(OWN_NAMES, ["recipient", "participant", "sender"], self.words):
            yield Request("GET", "/messages", query={parameter: name, "contains": word} | start)
        for name in self.names:
            yield Request("GET", "/scheduled", query={"sender": self.name, "recipient": name, "limit": 1})
        for prefix, limit in itertools.product(["", *self.prefixes], [1, 100]):
            yield Request("GET", "/recipients", query={"prefix": prefix, "limit": limit})

    def filters(self):
        for name in self.names:
            yield {"recipient": name}
            yield {"sender": name}
            yield {"participant": name}
            yield {"sender": self.name, "recipient": name}
            yield {"participant": [self.name, name]}
            yield {"participant": self.name, "recipient": name}
        for prefix in self.prefixes:
            yield {"recipientPrefix": prefix}
            yield {"sender": self.name, "recipientPrefix": prefix}

    def streams(self):
        """Every filter matches a message from the observer to itself, with which the test ends the streams."""
        selections = [{"consumer": self.name}, {"participant": self.name}, {"sender": self.name}]
        selections += [{"recipient": [self.name, CODES]}, {"sender": self.name, "recipientPrefix": PREFIX}]
        selections += [{"sender": self.name, "recipient": [self.name, name]} for name in self.outsiders]
        for word in self.words:
            selections += [{"recipient": self.name, "via": f"bank-{word}{suffix}"} for suffix in ("", "-new")]
        for selection in selections:
            start = {} if "consumer" in selection else {"after": self.world.hidden[0] - 1}
            query = selection | start | self.some(["content", "positions", "access_token"])
            form = self.random.choice(["text/event-stream", "application/x-ndjson"])
            yield Request("GET", "/messages", query=query | {"follow": "true"}, headers={"Accept": form})

    # Random requests for every operation of openapi.yaml

    def requests(self, operation):
        """Tries each query parameter alone, and then in random combinations."""
        known = [name for name in operation.parameters if self.choices(operation, name)]
        for name in known:
            yield self.request(operation, self.required(operation, [name]) | {name: self.choices(operation, name)[0]})
        for _ in range(ROUNDS.get((operation.method, operation.route), USUAL_ROUNDS)):
            names = self.random.sample(known, min(len(known), self.random.randint(0, 3)))
            query = {name: self.random.choice(self.choices(operation, name)) for name in names}
            yield self.request(operation, self.usual_query(operation, query) | query)

    def request(self, operation, query):
        arguments = self.arguments(operation)
        body = self.body(operation, arguments) if operation.has_body else None
        if "ifLast" in query and isinstance(body, list):
            # A conditional batch may have only one recipient.
            body = body[:1]
        return Request(operation.method, operation.route, arguments, query, body)

    def some(self, names):
        return {name: self.random.choice(self.values[name]) for name in names if self.random.random() < 0.5}

    def required(self, operation, given):
        if operation.route == "/conversations":
            return {"participant": self.name}
        if (operation.method, operation.route) == ("POST", "/messages"):
            return {"sender": self.name, "recipient": OTHER_USER}
        if (operation.method, operation.route) == ("DELETE", "/messages"):
            return {} if "recipient" in given else {"participant": OTHER_USER}
        return {"sender": self.name} if operation.route == "/scheduled" else {}

    def usual_query(self, operation, query):
        """Without a filter that its scopes cover, a list would only get 403."""
        if (operation.method, operation.route) != ("GET", "/messages") or "consumer" in query:
            return self.required(operation, query)
        start = {} if "since" in query else self.some(["after"])
        own = [{parameter: name} for parameter in ("recipient", "participant", "sender") for name in OWN_NAMES]
        return self.random.choice(self.random.choice([own, list(self.filters())])) | start

    def choices(self, operation, name):
        """The values of a query parameter. The first one is valid without other parameters."""
        if (operation.method, operation.route) == ("POST", "/messages") and name in ("sender", "recipient"):
            return self.writable_names()
        if (operation.method, operation.route) == ("DELETE", "/messages") and name in ("participant", "recipient"):
            # Later requests need the observer's own messages and jobs.
            return [FAILED_JOBS, OTHER_USER, SUPPORT, *self.outsiders]
        if name == "after" and operation.route in LISTS_OF_NAMES:
            return self.names + self.prefixes
        if name == "follow":
            # A stream has no end of its own, so only `streams` opens one.
            return ["false"]
        return operation.parameters[name] or self.values.get(name, [])

    def query_values(self):
        """A new query parameter needs an entry here, unless openapi.yaml enumerates its values."""
        guesses = [*self.words, "public"]
        times = ["1h", "2000-01-01", "2100-01-01"]
        values = {
            "access_token": [self.token],
            "attribute": [f"kind={word}" for word in guesses],
            "contains": guesses + [word[0] for word in self.words],
            "content": ["string", "json"],
            "copies": [1],
            "deliver": ["1d"],
            "expires": ["1d"],
            "from": ["2100-01-01T00:00:00Z"],
            "header": ["Accept"],
            "ifLast": [0, *self.ids[-3:]],
            "incarnation": ["0123456789abcdef"],
            "limit": [1, 2, 5, 100],
            "offset": [0, 1],
            "positions": ["true", "false"],
            "preview": [16, 1, 14],
            "priority": [0, 9],
            "skip": ["true", "false"],
            "skip_gaps": ["true", "false"],
            "wait": ["1ms"],
        }
        values |= dict.fromkeys(["after", "before", "min_id", "lastEventId"], self.ids)
        values |= dict.fromkeys(["sender", "recipient", "participant", "consumer", "via"], self.names)
        values |= dict.fromkeys(["prefix", "recipientPrefix", "partnerPrefix", "markerPrefix"], self.prefixes)
        values |= dict.fromkeys(["group", "reason", "search"], guesses)
        values |= dict.fromkeys(["since", "until"], times)
        values |= dict.fromkeys(["pretty", "strict", "verbose"], ["true"])
        return values

    def writable_names(self):
        """The names without a rule. A rule would hide further messages, at a time of each node's own."""
        return [self.name] * 4 + [name for name in self.names if not name.endswith("-codes")]

    def arguments(self, operation):
        """The values of the path's parameters."""
        choose = self.random.choice
        collection = operation.route.split("/")[1]
        name = choose(choose([[self.name, CODES, CHANGED_QUEUE], self.names]))
        if collection == "consumers" and operation.method in ("PUT", "PATCH", "DELETE"):
            # Later requests need the queues that have jobs.
            name = choose([SPARE, SPARE, *self.outsiders])
        if (operation.method, collection) == ("POST", "hooks"):
            # Metadata: a hook's URL answers 401 or 404, so anybody can test its name.
            name = choose(OWN_NAMES)
        if collection == "problems":
            name = "no-longer-kept"
        ids = {"scheduled": self.world.schedules, "consumers": self.world.jobs.get(name)}.get(collection)
        if (operation.method, collection) == ("DELETE", "messages"):
            # Deleting a message that a rule keeps would bring a hidden one back, which the token may then read.
            ids = [message for message in self.ids if message not in self.world.kept]
        return {"name": name, "id": choose(ids or self.ids), "file": "missing.js"}

    def body(self, operation, arguments):
        """A route needs no body of its own if only operators or peers may call it."""
        bodies = self.job_bodies(arguments["id"]) | self.setup_bodies()
        return self.random.choice(bodies.get(operation.route, [{}]))

    def draft(self):
        content = f"your code is {self.random.choice(self.words)}"
        return {"sender": self.name, "recipient": self.random.choice(self.writable_names()), "content": content}

    def job_bodies(self, job):
        leases = {"leases": [lease_of(job)]}
        guess = self.random.choice([{"reason": word} for word in self.words] + [{"group": word} for word in self.words])
        return {
            "/messages": ["hello"],
            "/messages/batch": [[self.draft(), self.draft()]],
            "/consumers/{name}/lease": [{"max": 1}, {"max": 10}],
            "/consumers/{name}/ack": [leases, leases | {"send": [self.draft()]}, leases | {"next": {"max": 2}}],
            "/consumers/{name}/nack": [leases | {"reason": "failed again"}],
            "/consumers/{name}/release": [leases],
            "/consumers/{name}/extend": [leases],
            "/consumers/{name}/seek": [{"after": 0}, {"after": job}],
            "/consumers/{name}/cancel": [guess | {"state": "waiting"}],
            "/consumers/{name}/redrive": [{"ids": [job]}, guess, {"state": "waiting"}, {"moved": True}],
        }

    def setup_bodies(self):
        choose = self.random.choice
        # No queue gets `keep` or `deadTo`. Either makes hidden messages readable again: see retention-details.md.
        queue = {"recipient": choose(self.names), "lease": "1h"}
        name = choose([SPARE, *self.outsiders])
        changes = [
            {"method": "PUT", "path": f"/consumers/{name}", "body": queue},
            {"method": "DELETE", "path": f"/consumers/{name}"},
        ]
        seek = {"method": "POST", "path": f"/consumers/{choose(self.names)}/seek", "body": {"after": 0}}
        check = {"method": "GET", "path": f"/consumers/{name}", "expected": None}
        return {
            "/consumers/{name}": [queue, queue | {"match": {"kind": choose(self.words)}}],
            "/recurring/{name}": [{"every": "30d", "message": self.draft()}],
            "/recurring/{name}/run": [{}],
            "/hooks/{name}": [{"recipient": choose(self.names), "provider": "github", "secrets": ["hook secret"]}],
            "/preview": [{"changes": [change]} for change in [*changes, seek]],
            "/changes": [{"changes": [change]} for change in [*changes, check]],
            "/revocations": [{"issuer": issuer, "subject": choose(self.outsiders)} for issuer in ("shop", "bank")],
        }
