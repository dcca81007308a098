"""Nodes whose disks a test can slow down or hang."""

from harness import ROOT, Node

HANG = 3_600_000


def replace_symlink(path, target):
    link = path.with_name("next")
    link.symlink_to(target)
    link.replace(path)


class SlowDiskNode(Node):
    def launcher(self):
        return (ROOT / "Tests/Tools/slow-disk", self.delays)

    def launch(self):
        self.delays = self.sandbox.directory / f"delays-{self.endpoint[1]}"
        self.delays.mkdir(exist_ok=True)
        self.process = self.sandbox.start(*self.launcher(), self.program, "serve", *self.flags)

    @property
    def name(self):
        return self.flags[self.flags.index("--id") + 1]

    def delay(self, milliseconds, operations="syncs"):
        """Also applies to the operations in progress, and after a restart."""
        replace_symlink(self.delays / operations, str(milliseconds))

    def delay_most_syncs(self, milliseconds):
        """Delays three of four syncs, chosen at random."""
        replace_symlink(self.delays / "fast-percent", "25")
        self.delay(milliseconds)

    def problems(self):
        return {problem["name"]: problem["detail"] for problem in self.status()["problems"]}

    def is_ready(self):
        return self.request("GET", "/readyz").ok
