"""An operator who does what `tandem doctor --json` says, and never compares nodes."""

import json
import re
import subprocess
import time

from harness import TANDEM, TIMEOUT

BACKUP_FILE = "tandem.backup"
DEADLINE_SECONDS = 3 * TIMEOUT


class Operator:
    def __init__(self, cluster):
        self.cluster = cluster
        self.sandbox = cluster.sandbox
        self.connection = [*(f"--url={machine.url}" for machine in cluster.machines), *cluster.credentials]
        # The arguments of the next `tandem doctor`, and what the operator has to add to them.
        self.question = ["doctor", *self.connection]
        self.steps = []
        self.explained = set()
        self.promoted = None
        # A lost machine that starts by itself after a promotion.
        self.returning_machine = None

    def start_command(self, *arguments):
        self.cluster.note("$ tandem " + " ".join(map(str, arguments)))
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return self.sandbox.start(TANDEM, *arguments, **pipes)

    def finish_command(self, process):
        output, errors = process.communicate(timeout=TIMEOUT)
        self.cluster.note(f"status {process.returncode}: {output}{errors}".rstrip())
        return process.returncode, output, errors

    def attempt(self, *arguments):
        return self.finish_command(self.start_command(*arguments))

    def run(self, *arguments):
        status, _, errors = self.attempt(*arguments)
        assert status == 0, f"tandem {arguments[0]} failed: {errors}"

    def save_backup(self):
        (self.sandbox.directory / BACKUP_FILE).unlink(missing_ok=True)
        self.run("backup", BACKUP_FILE, *self.connection)

    def ask(self):
        status, output, errors = self.attempt(*self.question, "--json")
        assert output, errors
        step = json.loads(output)
        assert (status == 0) == (step["action"] == "none")
        self.steps.append(step)
        return step

    def follow(self, step):
        *commands, self.question = [command[1:] for command in step["commands"]]
        machines = [self.cluster[name] for name in step["nodes"]]
        getattr(self, step["action"])(machines, commands)

    def recover(self):
        deadline = time.monotonic() + DEADLINE_SECONDS
        while (step := self.ask())["action"] != "none":
            assert time.monotonic() < deadline, "the doctor's steps lead nowhere"
            self.follow(step)

    def actions(self):
        return [step["action"] for step in self.steps]

    def announced_losses(self):
        return [step["mayLose"] for step in self.steps if step["mayLose"]]

    def report(self, machine, option, value):
        """Adds --lost or --stopped to the next question, instead of what it said about that node."""
        arguments = iter(self.question)
        kept = []
        for argument in arguments:
            if argument not in ("--lost", "--stopped"):
                kept.append(argument)
            elif (earlier := next(arguments)).removeprefix("id=").split(",")[0] != machine.name:
                kept += [argument, earlier]
        self.question = [*kept, option, value]

    def report_stopped(self, machine, output):
        lines = re.findall(r"--stopped '([^']*)'", output)
        if lines:
            self.report(machine, "--stopped", lines[-1])
        return bool(lines)

    def with_directory(self, command, machine):
        return [machine.directory if word == "DIR" else word for word in command]

    # Each of the following methods is an action of the doctor.

    def wait(self, machines, commands):
        time.sleep(0.5)

    connect = wait

    def correct(self, machines, commands):
        """The next question no longer calls a node lost that has returned."""

    def start(self, machines, commands):
        for machine in machines or self.cluster.machines:
            if machine.is_lost:
                self.report(machine, "--lost", machine.name)
                continue
            # A node can also exit soon after it has begun to listen.
            if not machine.has_failed() or machine.process in self.explained:
                machine.start()
            if machine.has_failed():
                self.explain_exit(machine)

    def explain_exit(self, machine):
        self.explained.add(machine.process)
        output = machine.latest_output()
        self.cluster.note(f"{machine.name} exited: {output.splitlines()[-3:]}")
        if self.report_stopped(machine, output):
            return
        # Released versions print no line for the doctor. Nor does a single node, whose own advice is to salvage it.
        _, _, errors = self.attempt("salvage", "--data", machine.directory)
        if self.report_stopped(machine, errors):
            return
        if len(self.cluster.machines) == 1:
            self.salvage_single_node(machine, errors)
            return
        # Without the file identity, only the node itself knows its name.
        is_unnamed = machine.program != TANDEM and "identity is corrupt" in errors
        assert is_unnamed, f"neither {machine.name} nor salvage printed --stopped"
        assert "keep this directory" in errors, errors
        self.report(machine, "--lost", machine.name)

    def salvage_single_node(self, machine, report):
        end = re.search(r"The end of the log is missing, from id (\d+) on", report)
        assert end, report
        # The report says so if the lost entries can hold older messages.
        after = 0 if "older messages" in report else int(end[1]) - 1
        self.steps.append({"action": "salvage", "mayLose": {"after": after, "unreadableEntries": False}})
        self.run_salvage(["salvage", "--data", machine.directory, "--accept-loss"])
        machine.start()

    def replace(self, machines, commands):
        [machine], [(serve, _, name, *options)] = machines, commands
        assert (serve, name) == ("serve", machine.name)
        machine.replace(*options)

    def inspect(self, machines, commands):
        [machine], [command] = machines, commands
        machine.stop()
        _, _, errors = self.attempt(*self.with_directory(command, machine))
        self.report_stopped(machine, errors)

    def promote(self, machines, commands):
        [self.promoted], (*backups, promotion) = machines, commands
        for backup in backups:
            self.run(*backup)
        self.run_promotion(promotion)

    def run_promotion(self, command):
        self.run(*command)
        if machine := self.returning_machine:
            self.returning_machine = None
            self.cluster.note(f"{machine.name} returns")
            machine.is_lost = False
            machine.start()

    def salvage(self, machines, commands):
        (salvaged, *others), (*backups, salvage, serve) = machines, commands
        assert serve == ["serve", "--id", salvaged.name]
        for backup in backups:
            self.run(*backup)
        for machine in machines:
            machine.stop()
        for machine in others:
            machine.move_directory_aside()
        self.run_salvage(self.with_directory(salvage, salvaged))
        salvaged.start()

    def run_salvage(self, command):
        self.run(*command)

    def choose(self, machines, commands):
        """The doctor leaves this to a person, who keeps the promoted node."""
        assert self.promoted, "the cluster has split without a promotion"
        for command in commands:
            self.run(*command)
        for machine in machines:
            is_apart = not machine.has_clients or "promoted-apart" in machine.problems()
            if is_apart and machine is not self.promoted:
                machine.move_directory_aside()
                self.report(machine, "--lost", machine.name)

    def restore(self, machines, commands):
        *backups, command = commands
        for backup in backups:
            self.run(*backup)
        first = self.cluster.machines[0]
        for machine in self.cluster.machines:
            machine.move_directory_aside()
        values = {"FILE": BACKUP_FILE, "NAME": first.name, "DIR": first.directory}
        self.run(*(values.get(word, word) for word in command))
        first.is_lost = False
        first.has_clients = True
        first.use_options(*first.join_list())
        first.start()
        self.question = ["doctor", f"--url={first.url}", *self.cluster.credentials]

    def add_missing(self, *kinds):
        for machine in self.cluster.machines:
            if machine.kind in kinds and machine.name not in self.cluster.kinds():
                self.cluster.note(f"adding {machine.name}")
                machine.replace(*machine.join_list())

    def rebuild(self):
        """After the recovery, gives the cluster its former size and roles, as the manual describes."""
        self.add_missing("voter", "learner")
        self.cluster.wait_for_voters()
        for machine in self.cluster.machines:
            if machine.kind == "learner" and self.cluster.kinds().get(machine.name) == "voter":
                self.run("member", "demote", machine.name, *self.connection)
        # A witness allows only two voters, so an earlier one could keep a returning voter from its vote.
        self.add_missing("witness")
        self.cluster.wait_until_healthy()
        for machine in self.cluster.machines:
            machine.has_clients = True
        if set(self.actions()) & {"replace", "promote", "salvage", "restore"}:
            for machine in self.cluster.machines:
                machine.use_options(*machine.join_list())


class UnluckyOperator(Operator):
    """Once during the recovery, a process is killed: the one that promotes or salvages, or any node after a step."""

    def __init__(self, cluster, random):
        super().__init__(cluster)
        self.random = random
        self.is_kill_due = True

    def interrupt(self, command, victim):
        self.is_kill_due = False
        process = self.start_command(*command)
        # This pause only selects the moment of the kill.
        time.sleep(self.random.uniform(0.02, 0.3))
        self.cluster.note("killed during the recovery")
        (victim.stop if victim else process.kill)()
        self.finish_command(process)

    def run_promotion(self, command):
        if self.is_kill_due:
            self.interrupt(command, self.promoted)
        else:
            super().run_promotion(command)

    def run_salvage(self, command):
        if self.is_kill_due:
            self.interrupt(command, None)
        super().run_salvage(command)

    def replace(self, machines, commands):
        super().replace(machines, commands)
        if self.is_kill_due:
            self.is_kill_due = False
            victim = self.random.choice([machine for machine in self.cluster.machines if machine.is_running()])
            self.cluster.note(f"killed {victim.name} during the recovery")
            victim.stop()
