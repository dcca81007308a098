"""An operator who does only what the text of `tandem doctor` says, and never compares nodes."""

import re
import shlex
import subprocess
import time

from harness import TANDEM, TIMEOUT
from steps import NAMES, Step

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
        self.salvage_losses = []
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

    def use_urls(self, *urls):
        """Replaces the URLs of the next question."""
        self.question = [word for word in self.question if not re.match(r"--url|https?://", word)]
        self.question += [f"--url={url}" for url in urls]

    def use_own_urls(self):
        """Returns whether the question had other URLs."""
        own = {machine.url for machine in self.cluster.machines}
        asked = {word.removeprefix("--url=") for word in self.question if re.match(r"(--url=)?https?://", word)}
        self.use_urls(*sorted(own))
        return asked != own

    def ask(self):
        status, output, errors = self.attempt(*self.question)
        assert output and not errors, errors
        step = Step(output)
        assert status == {"none": 0, "wait": 75}.get(step.action, 1)
        return step

    def follow(self, step):
        asks_for_urls = re.search(r"Next: (pass one|ask again with a) --url|If it is a load balancer", step.text)
        if asks_for_urls and self.use_own_urls():
            return
        assert "must reach only" not in step.text, "a node did not respond at its own address"
        self.steps.append(step)
        self.question = step.questions[0]
        getattr(self, step.action)(step, [self.cluster[name] for name in step.nodes])

    def recover(self):
        deadline = time.monotonic() + DEADLINE_SECONDS
        while (step := self.ask()).action != "none":
            assert time.monotonic() < deadline, "the doctor's steps lead nowhere"
            self.follow(step)

    def actions(self):
        return [step.action for step in self.steps]

    def announced_losses(self):
        return [loss for step in self.steps if (loss := step.announced_loss())] + self.salvage_losses

    def was_told(self, words):
        return any(words in step.text for step in self.steps)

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

    def wait(self, step, machines):
        assert not step.commands
        time.sleep(0.5)

    connect = wait

    def correct(self, step, machines):
        """The next question no longer calls a node lost that has returned."""

    def free(self, step, machines):
        for machine in machines:
            machine.free_disk()

    def search(self, step, machines):
        hung = step.find(r"restart what listens at (.+)\.").split()
        for machine in self.cluster.machines:
            if {machine.url, f"{machine.url},"} & set(hung):
                machine.stop()
        self.start_each([machine for machine in self.cluster.machines if not machine.is_hung])

    def start(self, step, machines):
        assert not step.commands
        if all(machine.is_lost for machine in machines):
            self.question = step.questions[1]
        else:
            self.start_each(machines)

    def restart(self, step, machines):
        for machine in machines:
            assert machine.is_hung, f"{machine.name} does not hang"
            machine.stop()
        self.start(step, machines)

    def start_each(self, machines):
        for machine in machines:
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
        # A single node prints no line for the doctor, because its own advice is to salvage it.
        _, _, errors = self.attempt("salvage", "--data", machine.directory)
        if self.report_stopped(machine, errors):
            return
        assert len(self.cluster.machines) == 1, f"neither {machine.name} nor salvage printed --stopped"
        self.salvage_single_node(machine, errors)

    def salvage_single_node(self, machine, report):
        end = re.search(r"The end of the log is missing, from id (\d+) on", report)
        assert end, report
        # The report says so if the lost entries can hold older messages.
        after = 0 if "older messages" in report else int(end[1]) - 1
        self.salvage_losses.append({"after": after, "unreadableEntries": False})
        self.run_salvage(["salvage", "--data", machine.directory, "--accept-loss"])
        machine.start()

    def replace(self, step, machines):
        [machine] = machines
        assert not step.commands
        machine.remove_options(*re.findall(r"--\w+", step.find(r"Start it as before, but without (.+)")))
        machine.flags += shlex.split(step.find(r"Add (.+) instead\."))
        machine.replace()

    def inspect(self, step, machines):
        [machine], [command] = machines, step.commands
        machine.stop()
        _, _, errors = self.attempt(*self.with_directory(command, machine))
        self.report_stopped(machine, errors)

    def promote(self, step, machines):
        # The last command is only for a refusal, which no drill causes.
        commands = step.commands[:-1] if "If it refuses" in step.text else step.commands
        [self.promoted], (*backups, promotion) = machines, commands
        for backup in backups:
            self.run(*backup)
        if "The promotion needs free space" in step.text:
            self.promoted.free_disk()
        self.run_promotion(promotion)

    def run_promotion(self, command):
        self.run(*command)
        if machine := self.returning_machine:
            self.returning_machine = None
            self.cluster.note(f"{machine.name} returns")
            machine.is_lost = False
            machine.start()

    def salvage(self, step, machines):
        [salvaged], (*backups, salvage) = machines, step.commands
        others = [self.cluster[name] for name in step.names(rf"Stop {NAMES}, move each data directory aside")]
        for backup in backups:
            self.run(*backup)
        for machine in [salvaged, *others]:
            machine.stop()
        for machine in others:
            machine.move_directory_aside()
        self.run_salvage(self.with_directory(salvage, salvaged))
        assert f"Start {salvaged.name} as before" in step.text
        salvaged.start()

    def run_salvage(self, command):
        self.run(*command)

    def choose(self, step, machines):
        """The doctor leaves this to a person, who keeps the promoted node."""
        assert self.promoted, "the cluster has split without a promotion"
        for command in step.commands:
            self.run(*command)
        for machine in [self.cluster[name] for name in re.findall(r"(?m)^(\w): cluster ", step.text)]:
            is_apart = not machine.has_clients or "promoted-apart" in machine.problems()
            if is_apart and machine is not self.promoted:
                machine.move_directory_aside()
                self.report(machine, "--lost", machine.name)

    def restore(self, step, machines):
        """The step refers to the manual for everything but its commands."""
        *backups, command = step.commands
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
                machine.use_options(*machine.join_list())
                machine.replace()

    def rebuild(self):
        """After the recovery, gives the cluster its former size and roles, as the manual describes."""
        for machine in self.cluster.machines:
            machine.free_disk()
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
            if self.was_told("remove --rejoin"):
                machine.remove_options("--rejoin")
            if self.was_told("give every node a --join for each address"):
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

    def replace(self, step, machines):
        super().replace(step, machines)
        if self.is_kill_due:
            self.is_kill_due = False
            victim = self.random.choice([machine for machine in self.cluster.machines if machine.is_running()])
            self.cluster.note(f"killed {victim.name} during the recovery")
            victim.stop()
