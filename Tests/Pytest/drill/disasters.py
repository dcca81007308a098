"""Injects a disaster, and works out from the disks which messages no recovery could keep."""

import os

import log_files
from harness import wait_until
from machines import POLL_SECONDS


class Disaster:
    """Knows the truth that is hidden from the operator and from the doctor."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.destroyed = set()
        self.corrupted = set()
        self.cut_machines = []
        self.unusable_machines = []
        self.returning_machine = None

    def strike(self, *machines):
        """Kills the nodes at the same moment. Call this before any of them is damaged."""
        for machine in machines:
            machine.process.kill()
        for machine in machines:
            machine.stop()
        self.cluster.note("killed " + " ".join(machine.name for machine in machines))

    def may_destroy_copies_of(self, machine, description):
        self.cluster.note(f"{machine.name}: {description}")
        self.destroyed |= log_files.readable_contents(machine.directory)

    def lose_machine(self, machine):
        self.may_destroy_copies_of(machine, "the machine is lost")
        machine.lose()
        self.unusable_machines.append(machine)

    def lose_directory(self, machine):
        self.may_destroy_copies_of(machine, "boots without its directory")
        machine.move_directory_aside()
        machine.start()
        self.unusable_machines.append(machine)

    def lose_identity(self, machine):
        self.may_destroy_copies_of(machine, "the file identity is unreadable")
        path = machine.directory / "identity"
        path.write_bytes(bytes(os.path.getsize(path)))
        self.unusable_machines.append(machine)

    def cut_log(self, machine, record):
        self.may_destroy_copies_of(machine, f"the log ends before {min(record.contents)}")
        log_files.cut_before(record)
        self.cut_machines.append(machine)

    def fill_disks(self, machines):
        """Returns once a write is refused, or each of the nodes has used up the space that it had reserved."""
        self.cluster.note("full disks: " + " ".join(machine.name for machine in machines))
        primary = self.cluster.primary()
        for machine in machines:
            machine.fill_disk()

        def is_full():
            response = primary.request("POST", "/messages?sender=alice&recipient=archive", data="x" * 200_000)
            assert response.status_code in (201, 503, 504, 507), response.text
            return response.status_code == 507 or all("disk-full" in machine.problems() for machine in machines)

        wait_until("full disks", is_full, pause=POLL_SECONDS)

    def corrupt(self, machine, record):
        self.cluster.note(f"{machine.name}: the entry with {min(record.contents)} is corrupt")
        self.corrupted |= record.contents
        log_files.corrupt(record)

        def has_noticed():
            is_repaired = record.contents <= log_files.readable_contents(machine.directory)
            return not machine.is_running() or is_repaired or "repairing" in machine.problems()

        wait_until("the scrubber", has_noticed, pause=POLL_SECONDS)

    def unavoidable_loss(self):
        """The messages without a copy that a recovery could use. Call this before the recovery changes a directory."""
        surviving = set()
        for machine in self.cluster.data_machines():
            if machine in self.unusable_machines:
                continue
            copies = log_files.readable_contents(machine.directory)
            # A node whose log is cut does not start, so it can't repair another one.
            surviving |= copies - self.corrupted if machine in self.cut_machines else copies
        return (self.destroyed | self.corrupted) - surviving


class RandomDisaster(Disaster):
    def __init__(self, cluster, ledger, random):
        super().__init__(cluster)
        self.ledger = ledger
        self.random = random

    def happen(self, kind):
        self.cluster.note(f"=== {kind.__name__}")
        self.ledger.advance()
        self.leader = self.cluster.primary()
        self.leave_nodes_behind()
        kind(self)

    def leave_nodes_behind(self):
        """Stops nodes that writes don't need, one after the other, so that the logs differ in length."""
        voters = [machine for machine in self.cluster.machines if machine.kind != "learner"]
        spare = [machine for machine in self.cluster.machines if machine.kind == "learner"]
        if len(voters) == 3:
            spare.append(self.random.choice([machine for machine in voters if machine is not self.leader]))
        self.random.shuffle(spare)
        for machine in spare:
            if self.random.random() < 0.7:
                self.strike(machine)
                self.ledger.advance()

    def victims(self):
        """One or two nodes with messages, usually beginning with the primary."""
        machines = self.cluster.data_machines()
        self.random.shuffle(machines)
        if self.random.random() < 0.6:
            machines.sort(key=lambda machine: machine is not self.leader)
        return machines[: self.random.choice([1, 2])]

    def some_record(self, machine):
        """Usually a recent one. It is never in the last batch, where a node takes corruption for a torn write."""
        records = log_files.records(machine.directory)
        earlier = [record for record in records if record.batch_offset != records[-1].batch_offset]
        return self.random.choice(earlier[-8:] if self.random.random() < 0.8 else earlier)

    def add_second_fault(self, machines):
        for machine in machines:
            self.strike(machine)
            fault = self.random.choice(["machine", "machine", "identity", "cut", "corruption"])
            if fault == "machine":
                self.lose_machine(machine)
            elif fault == "identity":
                self.lose_identity(machine)
            elif fault == "cut":
                self.cut_log(machine, self.some_record(machine))
            else:
                self.corrupt(machine, self.some_record(machine))

    def power_failure(self):
        self.strike(*self.cluster.machines)
        if len(self.cluster.machines) > 1:
            self.add_second_fault(self.victims()[1:])

    def lost_directory(self):
        victim, *others = self.victims()
        self.strike(victim)
        # Without its directory, a single node would form a new cluster, which no doctor can tell from the old one.
        if len(self.cluster.machines) == 1:
            self.lose_machine(victim)
        else:
            self.lose_directory(victim)
        self.add_second_fault(others)

    def cut_log_end(self):
        victim, *others = self.victims()
        self.strike(victim, *others)
        self.cut_log(victim, self.some_record(victim))
        self.add_second_fault(others)

    def corruption(self):
        victim, *others = self.victims()
        self.add_second_fault(others)
        if self.random.random() < 0.5:
            self.strike(victim)
        self.corrupt(victim, self.some_record(victim))

    def lost_majority(self):
        """Loses the primary and half of the other voters, or sometimes more."""
        others = [machine for machine in self.cluster.machines if machine is not self.leader]
        self.random.shuffle(others)
        others.sort(key=lambda machine: machine.kind == "learner")
        voter_count = sum(machine.kind != "learner" for machine in others)
        lost = [self.leader, *others[: voter_count // 2 + (self.random.random() < 0.3)]]
        self.strike(*lost)
        for machine in lost:
            self.lose_machine(machine)

    def old_node_returns(self):
        self.lost_majority()
        self.returning_machine = self.random.choice(self.unusable_machines)

    def running(self, machines):
        return [machine for machine in machines if machine.is_running()]

    def full_disks(self):
        """Sometimes another machine is lost too, whose replacement a full disk can block."""
        victims = self.cluster.data_machines() if self.random.random() < 0.4 else self.victims()
        full = self.running(victims) or [self.leader]
        self.fill_disks(full)
        others = [machine for machine in self.cluster.machines if machine not in full]
        if others and self.random.random() < 0.5:
            lost = self.random.choice(others)
            self.strike(lost)
            self.lose_machine(lost)

    def hung_nodes(self):
        victim, *others = self.running(self.victims()) or [self.leader]
        hung = [victim, *others] if self.random.random() < 0.5 else [victim]
        self.cluster.note("hung: " + " ".join(machine.name for machine in hung))
        # A request that has reached one of them would stop the traffic.
        with self.ledger.sending:
            for machine in hung:
                machine.hang()
        self.add_second_fault([machine for machine in others if machine not in hung])


KINDS = [
    RandomDisaster.power_failure,
    RandomDisaster.lost_directory,
    RandomDisaster.cut_log_end,
    RandomDisaster.corruption,
    RandomDisaster.lost_majority,
    RandomDisaster.old_node_returns,
    RandomDisaster.full_disks,
    RandomDisaster.hung_nodes,
]
