"""Plays the workers and the receiver of a consumer, and checks that each delivery is allowed and that none is owed."""

import contextlib
import queue
import time
from datetime import datetime
from random import Random

from jobs import JSON, PENDING, Consumer, Job, overlaps, require, seconds
from session import Session


def ids(jobs: list[Job]) -> list[int]:
    return [job.message.id for job in jobs]


def may_starve(job: Job, failing: list[Job]) -> bool:
    """A push that keeps failing may use up the leases of its group, before those of lower priorities."""
    rivals = [other.message for other in failing if other.message.group == job.message.group]
    return job in failing or any(rival.priority > job.message.priority for rival in rivals)


class Workers(Session):
    def lease(self, consumer: Consumer, most: int, duration: str = "1h") -> list[Job]:
        now = time.time()
        owed = consumer.eligible(now)
        urgencies = {job: consumer.urgency(job) for job in consumer.having("unread", "waiting")}
        path = f"/consumers/{consumer.name}/lease" + ("?wait=2s" if owed else "")
        deliveries = self.call("POST", path, {"max": most, "for": duration})["deliveries"]
        self.script[-1] += f": {[(each['message']['id'], each['lease']) for each in deliveries]}"
        consumer.has_workers = True
        require(len(deliveries) <= most, "limit", f"{consumer.name} got {len(deliveries)} messages instead of {most}")
        jobs = []
        for delivery in deliveries:
            job = consumer.deliver(delivery["message"]["id"], self.model.began, self.model.ended)
            require(delivery["attempt"] == job.attempt, "attempt", f"{delivery} is not attempt {job.attempt}")
            require(not job.message.stays_hidden, "limit", f"{consumer.name} got the hidden message {job.message.id}")
            job.lease = delivery["lease"]
            jobs.append(job)
        still_eligible = consumer.eligible(now)
        owed = [job for job in owed if job in still_eligible]
        require(jobs or not owed, "progress", f"{consumer.name} got nothing, although {ids(owed)} are eligible")
        passed = [job for job in owed if job.message.priority > min(urgencies[each] for each in jobs)]
        require(not passed, "priority", f"{consumer.name} got {ids(jobs)} before {ids(passed)}")
        return jobs

    def settle(self, consumer: Consumer, jobs: list[Job], action: str, fields: JSON | None = None) -> None:
        """Ends leases with an ack, a nack or a release."""
        if not jobs:
            return
        fields = fields or {}
        path = f"/consumers/{consumer.name}/{action}"
        response = self.call("POST", path, {"leases": [job.lease for job in jobs]} | fields, also=409)
        if self.status == 409:
            lost = [job for job in jobs if job.lease in response["leases"]]
            require(lost and all(job.doubts for job in lost), "lease", f"{consumer.name} lost leases: {response}")
            for job in lost:
                job.state = "vanished"
            return self.settle(consumer, [job for job in jobs if job not in lost], action, fields)
        delay = seconds(fields["delay"]) if "delay" in fields else None
        for job in jobs:
            if action == "ack":
                job.state = "acked"
            elif action == "release":
                consumer.release(job)
            else:
                consumer.fail(job, (self.model.began, self.model.ended), delay, fields.get("dead", False))
        self.await_background()

    def abandon(self, consumer: Consumer, most: int) -> None:
        """Leases jobs like a worker that crashes, and waits until the leases have run out."""
        self.await_expiry(consumer, self.lease(consumer, most, "50ms"), self.model.began)

    def overrun(self, consumer: Consumer, most: int) -> None:
        """Extends leases until the queue's timeout. They must then last until the end that the node has stated."""
        path = f"/consumers/{consumer.name}"
        self.call("PATCH", path, {"timeout": "1s"})
        jobs = self.lease(consumer, most)
        began, until = self.model.began, 0.0
        # The number is bounded, because the node skips the lease of a removed message instead of refusing it.
        for _ in range(4 if jobs else 0):
            response = self.call("POST", f"{path}/extend", {"leases": [job.lease for job in jobs]}, also=409)
            if self.status == 409:
                break
            until = datetime.fromisoformat(response["until"]).timestamp()
            require(until <= self.model.ended + 2, "lease", f"an extension outlasts the timeout: {response}")
            time.sleep(0.4)
        rows = self.call("GET", f"{path}/open?limit=1000")["open"]
        ended = [row for row in rows if row["message"]["id"] in ids(jobs) and row["state"] != "leased"]
        require(not ended or time.time() >= until, "lease", f"leases have ended before {until}: {ended}")
        self.await_expiry(consumer, jobs, began)
        self.call("PATCH", path, {"timeout": None})

    def await_expiry(self, consumer: Consumer, jobs: list[Job], began: float) -> None:
        rows: dict[int, JSON] = {}

        def check() -> None:
            nonlocal rows
            page = self.call("GET", f"/consumers/{consumer.name}/open?limit=1000")
            rows = {row["message"]["id"]: row for row in page["open"]}
            leased = [id for id in ids(jobs) if rows.get(id, {}).get("state") == "leased"]
            # The list omits expired messages, but the count includes them.
            count = self.call("GET", f"/consumers/{consumer.name}")["leased"]
            has_ended = not leased and count <= len(consumer.having("leased")) - len(jobs)
            require(has_ended, "background", f"the leases of {ids(jobs)} of {consumer.name} do not run out")

        self.eventually(check)
        for job in jobs:
            if self.model.may_have_expired(job.message):
                job.doubts.add("expired")
            # A machine that stalls for two seconds counts as an outage.
            if "outage" in (rows.get(job.message.id, {}).get("reason") or ""):
                consumer.release(job)
            else:
                consumer.fail(job, (began, self.model.ended))
        self.await_background()

    def work_beside(self, consumer: Consumer, failing: list[Job], most: int) -> None:
        """Handles every job, except those that fail at once each time. They may starve only lower priorities."""
        self.settle(consumer, consumer.having("leased"), "release")
        floor = max((job.message.priority for job in failing), default=0)
        # Retries and unread messages take turns, so each job needs at most two leases.
        for _ in range(2 * len(consumer.having("unread", "waiting")) + 3):
            owed = [j for j in consumer.eligible(time.time()) if j not in failing and j.message.priority >= floor]
            if not owed:
                return
            jobs = self.lease(consumer, most)
            self.settle(consumer, [job for job in jobs if job in failing], "nack", {"delay": "0s"})
            self.settle(consumer, [job for job in jobs if job not in failing], "ack")
        require(False, "progress", f"{consumer.name} does not get {ids(owed)} while {ids(failing)} keep failing")

    def seek_to(self, consumer: Consumer, after: int, skip: bool | None) -> bool:
        """Returns False if the seek is refused."""
        position = self.call("GET", f"/consumers/{consumer.name}")["after"]
        if not self.request_seek(consumer, position, after, skip):
            return False
        if skip:
            self.model.skip(consumer, after)
            return True
        consumer.rewind(position, after)
        draining = [each for each in self.model.consumers.values() if each.is_draining]
        if after < position and any(overlaps(each.settings, consumer.settings) for each in draining):
            consumer.may_have_hidden_period = True
        self.model.seek(consumer, after, self.kept_by_seek(consumer, position, after, skip))
        return True

    def request_seek(self, consumer: Consumer, position: int, after: int, skip: bool | None) -> bool:
        """Returns False if the seek is refused, because it is unclear, or would drop a job of a former filter."""
        response = self.call("POST", f"/consumers/{consumer.name}/seek", {"after": after, "skip": skip}, also=422)
        if self.status != 422:
            return True
        if "former filter" in response["detail"]:
            later = [job for job in consumer.having("leased", "waiting", "dead") if job.message.id > after]
            would_drop = not skip and not all(consumer.matches(job.message) for job in later)
            require(would_drop, "seek", f"the seek of {consumer.name} to {after} would drop no job")
            return False
        job = consumer.jobs.get(after)
        may_be_open = job is not None and (job.state in PENDING or bool(job.doubts))
        is_unclear = skip is None and (after > position or may_be_open)
        require(is_unclear, "seek", f"the seek of {consumer.name} to {after} is refused")
        return False

    def kept_by_seek(self, consumer: Consumer, position: int, after: int, skip: bool | None) -> list[Job]:
        """Called after a seek from `position`. A seek back keeps the earlier jobs, unless it goes to the beginning."""
        report = self.call("GET", f"/consumers/{consumer.name}")
        has_kept = report["after"] < after or any(report[state] for state in PENDING - {"unread"})
        earlier = [job for job in consumer.having(*PENDING) if job.message.id <= after]
        opened = [job for job in consumer.having("leased", "waiting", "dead") if job.message.id > after]
        is_backward = after > 0 and (skip is False or after <= position or bool(opened))
        owed = [job for job in earlier if not job.doubts]
        # Tolerance: a seek may keep only open jobs without `skip`, because the position may have just passed its ID.
        unread = ids([job for job in owed if job.state == "unread"])
        require(skip is False or not (has_kept and unread), "seek", f"the seek of {consumer.name} keeps {unread}")
        require(has_kept or not (is_backward and owed), "loss", f"the seek of {consumer.name} drops {ids(owed)}")
        require(not has_kept or 0 < after <= self.last_id, "seek", f"{consumer.name} keeps jobs: {report}")
        # The seek passes the removed messages of the current filter, and with them some jobs of a former one.
        former = [job for job in opened if has_kept and not consumer.matches(job.message)]
        former = [job for job in former if self.job_state(consumer, job)["state"] in PENDING]
        return earlier + former if has_kept else []

    def pause(self, consumer: Consumer, is_paused: bool) -> None:
        self.call("PATCH", f"/consumers/{consumer.name}", {"paused": is_paused})
        consumer.settings["paused"] = is_paused

    def receive_pushes(self, consumer: Consumer, random: Random, may_fail: bool) -> None:
        """Resumes a push consumer until it has delivered what it can. It is paused during all other steps."""
        pending = consumer.having("unread", "waiting")
        # The most urgent job is the one that could be every probe of a held receiver.
        failing = sorted(pending, key=lambda job: -job.message.priority)[:1] if may_fail else []
        # A refusal may count as an attempt or not, so the model could not tell when the message dies.
        status = random.choice([429, 502, 503]) if consumer.settings["attempts"] == 0 else 500
        self.node.receiver.respond = lambda id: status if id in ids(failing) else 200
        self.script.append(f"# The receiver responds with {status} to {ids(failing)}, and with 200 to the others.")
        self.pause(consumer, False)
        began = self.model.began
        deadline = time.monotonic() + self.patience
        while owed := [job for job in consumer.eligible(time.time() + 1) if not may_starve(job, failing)]:
            require(time.monotonic() < deadline, "progress", f"{consumer.name} does not push {ids(owed)}")
            with contextlib.suppress(queue.Empty):
                if self.record_push(consumer, began, timeout=0.2):
                    deadline = time.monotonic() + self.patience
            self.model.advance(began, time.time())
        # Jobs that a limit may have removed are not owed, but need time too.
        with contextlib.suppress(queue.Empty):
            while not failing and consumer.having("unread", "waiting"):
                self.record_push(consumer, began, timeout=0.5)

        def check() -> None:
            report = self.node.request("PATCH", f"/consumers/{consumer.name}", {"paused": True})[1]
            require(report.get("leased") == 0, "background", f"the pushes do not end: {report}")

        self.eventually(check)
        while not self.node.receiver.pushes.empty():
            self.record_push(consumer, began, timeout=0)
        for row in self.call("GET", f"/consumers/{consumer.name}/open?limit=1000")["open"]:
            # The pusher releases a job that it has leased, if a hold or the pause comes before its request.
            if row["message"]["id"] in ids(consumer.having("unread")):
                consumer.release(consumer.deliver(row["message"]["id"], began, self.model.ended))
        self.pause(consumer, True)
        if waiting := consumer.having("waiting"):
            # Ends the delays of refused messages, which can be long.
            self.call("POST", f"/consumers/{consumer.name}/redrive", {"ids": ids(waiting)})
        self.await_background()

    def record_push(self, consumer: Consumer, began: float, timeout: float) -> bool:
        """Applies the next push to the model. Returns whether the receiver has accepted it."""
        id, status, received = self.node.receiver.pushes.get(timeout=timeout)
        self.script.append(f"# Message {id} is pushed: {status}")
        self.model.advance(began, received)
        job = consumer.deliver(id, began, received)
        consumer.has_workers = True
        if status == 200:
            job.state = "acked"
        else:
            consumer.fail(job, (began, received), delay=0)
        return status == 200
