"""Queues with the command's default settings, among random changes that ask to drop nothing.

They have recipients of their own, and are held to one sentence of the manual instead of the model: a queue's job stays
until a worker acknowledges it, unless it expires, or somebody asks to drop it.
"""

from changes import Changes
from jobs import JSON, require

PREFIX = "shop."
ORDERS, MAIL, DEAD = PREFIX + "orders", PREFIX + "mail", PREFIX + "dead"
STEPS = 14


class Shop:
    def __init__(self, driver: Changes) -> None:
        self.driver = driver
        self.random = driver.random
        self.kinds = {"x"}
        self.sent: set[int] = set()
        self.acknowledged: set[int] = set()
        # The messages that were no job when the policy was set, and that it may therefore remove.
        self.exposed: set[int] = set()
        self.rejected: set[int] = set()

    def create(self) -> None:
        matches = [f"--match=kind={kind}" for kind in sorted(self.kinds)]
        options = ["--remove-handled=0s", f"--dead-to={DEAD}", *matches]
        self.driver.command("queue", "create", ORDERS, *options)
        self.driver.command("queue", "set", MAIL, f"--to={MAIL}")

    def send(self) -> None:
        for recipient in ORDERS, ORDERS, ORDERS, MAIL:
            kind = self.random.choice("xyz")
            draft = {"sender": "a", "recipient": recipient, "content": "", "attributes": {"kind": kind}}
            id = self.driver.call("POST", "/messages", draft)["id"]
            self.sent.add(id)
            if recipient == ORDERS and kind not in self.kinds:
                self.rejected.add(id)

    def work(self) -> None:
        name = self.random.choice([ORDERS, ORDERS, MAIL])
        for delivery in self.driver.call("POST", f"/consumers/{name}/lease", {"max": 3})["deliveries"]:
            body: JSON = {"leases": [delivery["lease"]]}
            if self.random.random() < 0.3:
                self.driver.call("POST", f"/consumers/{name}/nack", body | {"dead": True})
            else:
                self.driver.call("POST", f"/consumers/{name}/ack", body)
                self.acknowledged.add(delivery["message"]["id"])

    def widen(self) -> None:
        self.kinds.add(self.random.choice("yz"))
        self.driver.call("PATCH", f"/consumers/{ORDERS}", {"match": {"kind": sorted(self.kinds)}})

    def check(self) -> None:
        if self.driver.model.policy:
            self.exposed |= self.rejected
        listed = self.driver.call("GET", f"/messages?recipientPrefix={PREFIX}&limit=1000")["messages"]
        stored = {message.get("dead", message)["id"] for message in listed}
        lost = self.sent - self.acknowledged - self.exposed - stored
        require(not lost, "loss", f"messages {sorted(lost)} were removed, although no worker had acknowledged them")


def keep_jobs_by_default(driver: Changes) -> None:
    shop = Shop(driver)
    shop.create()
    weights = {shop.send: 5, shop.work: 5, shop.widen: 1, driver.compact: 1}
    if "set_policy" in driver.features:
        weights[driver.set_policy] = 1
    for step in [*driver.random.choices(list(weights), list(weights.values()), k=STEPS), driver.wait, driver.compact]:
        step()
        shop.check()
    for name in ORDERS, MAIL:
        driver.call("DELETE", f"/consumers/{name}")
