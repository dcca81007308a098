"""A backup that has missed a deletion, and whose peers come and go."""

from harness import TIMEOUT, Sandbox, find_primary, kill, wait_for_http


class CutOffBackup:
    def __init__(self, sandbox: Sandbox, *flags: str) -> None:
        nodes = sandbox.cluster(3, *flags)
        primary = find_primary(nodes)
        self.node = next(node for node in nodes if node is not primary)
        self.peers = [node for node in nodes if node is not self.node]

    def miss_deletion(self, message_id: int) -> None:
        """Leaves the backup running alone, with its copy of the message."""
        self.node.read(f"/messages?min_id={message_id}")
        self.node.process.terminate()
        assert self.node.process.wait(TIMEOUT) == 0
        find_primary(self.peers).call("DELETE", f"/messages/{message_id}")
        self.lose_majority()
        self.node.launch()
        wait_for_http(f"{self.node.url}/messages/{message_id}?consistency=stale")

    def lose_majority(self) -> None:
        for peer in self.peers:
            kill(peer.process)

    def regain_majority(self) -> None:
        for peer in self.peers:
            peer.launch()
        wait_for_http(f"{self.node.url}/readyz")
