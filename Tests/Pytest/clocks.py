"""A node whose stored messages become old without a wait."""

from harness import Node

# The dynamic loader expands $LIB.
A_WEEK_AHEAD = {
    "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1",
    "FAKETIME": "+7d",
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
}


class TravellingNode(Node):
    """Its wall clock is a week ahead after its first run."""

    def launch(self) -> None:
        clock = A_WEEK_AHEAD if hasattr(self, "process") else None
        # libfaketime moves the environment of the first program, after which Swift can't find the arguments.
        self.process = self.sandbox.start("env", self.program, "serve", *self.flags, env=clock)
