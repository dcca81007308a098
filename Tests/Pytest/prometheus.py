"""A Prometheus that scrapes nodes as docs/operate/monitoring.md describes, and evaluates the dashboard's queries."""

import json
import math
import re
from pathlib import Path

import requests
import yaml
from harness import ROOT, TIMEOUT, Node, Sandbox, wait_for_http
from secured import Secret

ALERTS = ROOT / "deploy/monitoring/alerts.yaml"
DASHBOARD = json.loads((ROOT / "deploy/monitoring/dashboard.json").read_text())
LEGEND_LABEL = re.compile(r"{{(\w+)}}")


def expand(query: str) -> str:
    """Replaces the dashboard's variables, as Grafana does."""
    return query.replace("$job", "tandem").replace("$__rate_interval", "1m")


class Prometheus:
    def __init__(self, sandbox: Sandbox, secret: Secret | None, nodes: list[Node], rules: Path = ALERTS) -> None:
        config = yaml.safe_load(
            re.findall(r"(?s)```yaml\n(.*?)```", (ROOT / "docs/operate/monitoring.md").read_text())[0]
        )
        [job] = config["scrape_configs"]
        job["static_configs"] = [{"targets": [node.address for node in nodes]}]
        if secret:
            sandbox.write("prometheus.token", secret.token("new", "prometheus", "--scope=status"))
        else:
            del job["scheme"], job["tls_config"], job["authorization"]
        config |= {"global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": [str(rules)]}
        path = sandbox.write("prometheus.yaml", yaml.safe_dump(config))
        self.address = f"127.0.0.1:{sandbox.port()}"
        options = [f"--config.file={path}", f"--web.listen-address={self.address}", "--storage.tsdb.path=metrics"]
        sandbox.start("prometheus", *options)
        wait_for_http(f"http://{self.address}/-/ready")

    def get(self, path, parameters=None):
        response = requests.get(f"http://{self.address}/api/v1/{path}", parameters, timeout=TIMEOUT)
        assert response.ok, response.text
        return response.json()["data"]

    def series(self, query):
        """The labels of each result that has a finite value."""
        results = self.get("query", {"query": expand(query)})["result"]
        return [result["metric"] for result in results if math.isfinite(float(result["value"][1]))]

    def history(self, query: str, seconds: range) -> list[dict]:
        """Each result's labels, and its values at these Unix times."""
        parameters = {"query": expand(query), "start": seconds[0], "end": seconds[-1], "step": seconds.step}
        return self.get("query_range", parameters)["result"]

    def alerts(self):
        """Includes alerts whose delay has not passed yet."""
        return {alert["labels"]["alertname"] for alert in self.get("alerts")["alerts"]}

    def firing(self, name: str) -> set[str]:
        """The consumers for which the alert is firing."""
        return {labels["consumer"] for labels in self.series(f'ALERTS{{alertname="{name}",alertstate="firing"}}')}
