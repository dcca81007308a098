"""Nodes whose stored messages become old without a wait."""

from harness import Node

# The dynamic loader expands $LIB.
LIBFAKETIME = {"LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


class TravellingNode(Node):
    """Its wall clock is a week ahead after its first run."""

    first_offset: str | None = None
    later_offset: str | None = "+7d"

    def launch(self) -> None:
        offset = self.later_offset if hasattr(self, "process") else self.first_offset
        clock = LIBFAKETIME | {"FAKETIME": offset} if offset else None
        # libfaketime moves the environment of the first program, after which Swift can't find the arguments.
        self.process = self.sandbox.start("env", self.program, "serve", *self.flags, env=clock)


class AgingNode(TravellingNode):
    """Its first run is an hour in the past, so that its messages are old after a restart."""

    first_offset = "-1h"
    later_offset = None
