"""Nodes whose disks a test can slow down or hang."""

from harness import ROOT, Node

HANG = 3_600_000


class SlowDiskNode(Node):
    def launch(self):
        self.delays = self.sandbox.directory / f"delays-{self.endpoint[1]}"
        self.delays.mkdir(exist_ok=True)
        command = (ROOT / "Tests/Tools/slow-disk", self.delays, self.program, "serve", *self.flags)
        self.process = self.sandbox.start(*command)

    @property
    def name(self):
        return self.flags[self.flags.index("--id") + 1]

    def delay(self, milliseconds, operations="syncs"):
        """Also applies to the operations in progress, and after a restart."""
        link = self.delays / "next"
        link.symlink_to(str(milliseconds))
        link.replace(self.delays / operations)

    def problems(self):
        return {problem["name"]: problem["detail"] for problem in self.status()["problems"]}

    def is_ready(self):
        return self.request("GET", "/readyz").ok
