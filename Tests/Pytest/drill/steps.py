"""Reads a step from the text that `tandem doctor` prints for people."""

import re
import shlex

NAMES = r"(\w(?:(?:, | and )\w)*)\b"
# The words that tell an operator what to do, and to which nodes.
ACTIONS = {
    "none": r"There is nothing to recover\.",
    "wait": r"Next: wait ",
    "connect": r"Next: (?:check the links|run this command on|remove the cause)",
    "correct": r"Next: don't name ",
    "search": r"Next: pass one --url for each node",
    "start": rf"Next: start {NAMES}",
    "restart": rf"Next: restart {NAMES}",
    "free": rf"Next: free disk space on {NAMES}",
    "inspect": rf"Next: if that does not help, stop {NAMES}",
    "replace": rf"Next: replace {NAMES}",
    "promote": rf"Next: promote {NAMES}",
    "salvage": rf"Next: salvage {NAMES}",
    "choose": r"Next: save each side",
    "restore": r"restore the newest backup file",
}


def commands_in(text):
    """The arguments of each printed command, without the program's name."""
    commands = [shlex.split(line) for line in text.splitlines() if line.startswith("  ")]
    assert all(command[0] == "tandem" for command in commands), text
    return [command[1:] for command in commands]


class Step:
    def __init__(self, text):
        self.text = text
        actions = [action for action, words in ACTIONS.items() if re.search(words, text)]
        assert len(actions) == 1, f"the operator does not understand this step:\n{text}"
        [self.action] = actions
        self.nodes = self.names(ACTIONS[self.action])
        instructions, _, ending = text.partition("Then ask again:")
        self.commands = commands_in(instructions)
        # The next question, and the one that declares the step's nodes lost.
        self.questions = commands_in(ending)

    def find(self, pattern):
        match = re.search(pattern, self.text)
        return match[1] if match and match.groups() else ""

    def names(self, pattern):
        return re.findall(r"\b\w\b", self.find(pattern))

    def announced_loss(self):
        after = self.find(r"can lose acknowledged messages with ids above (\d+)")
        is_any_id = re.search(
            "can lose acknowledged messages with any id|That loses (everything|the others')", self.text
        )
        has_entries = "That loses the entries that tandem salvage lists" in self.text
        if not (after or is_any_id or has_entries):
            return None
        return {"after": 0 if is_any_id else int(after) if after else None, "unreadableEntries": has_entries}
