"""Programs that know only a URL."""

import json
import subprocess
from urllib.parse import quote

import pytest
import requests
from harness import DEBIAN, TIMEOUT, wait_for_http
from secured import Secret


def start_with_mounts(sandbox, script, *command):
    if subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
        pytest.skip(f"{command[0]} needs a private mount namespace: run as root")
    sandbox.daemon("unshare", "--mount", "sh", "-ec", f'{script}\nexec "$@"', "sh", *command)


def test_cron_job_sends_a_message(sandbox, node):
    command = node.recipe("Cron and curl").split(maxsplit=5)[5]
    sandbox.write("crontab", f'MAILTO=""\nno_proxy=*\n@reboot {command}')
    # The private mounts hide the machine's own jobs and cron's lock file.
    script = """
        for path in /run /var/spool /etc/cron.d; do [ ! -d $path ] || mount -n -t tmpfs tmpfs $path; done
        [ ! -e /etc/crontab ] || mount -n --bind /dev/null /etc/crontab
        install -D -m 600 crontab /var/spool/cron/crontabs/root
    """
    start_with_mounts(sandbox, script, "cron", "-f")
    [content] = node.wait_for(1, "ops")
    assert content.endswith(" /\n")
    assert content.count("\n") == 2


def test_alertmanager_alert_is_stored_and_found_by_its_text(sandbox, node):
    address = f"127.0.0.1:{sandbox.port()}"
    # Debian's build reads its templates from a fixed path.
    start_with_mounts(
        sandbox,
        f'mount -n --bind "{DEBIAN}/usr/share" /usr/share',
        "prometheus-alertmanager",
        f"--config.file={sandbox.write('alertmanager.yml', node.recipe('Alertmanager'))}",
        f"--web.listen-address={address}",
        "--cluster.listen-address=",
        "--storage.path=alerts",
    )
    wait_for_http(f"http://{address}/-/ready")
    # An alert that started long ago skips the 30 s of group_wait.
    alert = {"labels": {"alertname": "DiskFull", "site": "Zürich"}, "startsAt": "2020-01-01T00:00:00Z"}
    alert["annotations"] = {"summary": "usage > 90%"}
    requests.post(f"http://{address}/api/v2/alerts", json=[alert], timeout=TIMEOUT).raise_for_status()
    [content] = node.wait_for(1, "ops")
    notification = json.loads(content)
    assert notification["status"] == "firing"
    assert notification["alerts"][0]["labels"] == alert["labels"]
    assert r"usage \u003e 90%" in content
    for text, count in [("usage > 90%", 1), (r"usage \u003e", 1), ('"site": "zürich"', 1), ("usage < 90%", 0)]:
        assert len(list(node.pages(f"/messages?contains={quote(text)}", "messages"))) == count, text


def ship_logs(sandbox, block, count):
    records = [f'record {number}: a=b&c+d 100% "größer"' for number in range(count)]
    log = sandbox.write("input.log", "".join(f"Jan  1 00:00:00 host app: {record}\n" for record in records))
    source = f'source s_src {{ file("{log}"); }};'
    config = sandbox.write("syslog-ng.conf", f"@version: 3.38\noptions {{ use-dns(no); }};\n{source}\n{block}")
    [module] = DEBIAN.glob("usr/lib/syslog-ng/*/libhttp.so")
    files = [f"--{name}={sandbox.directory}/{name}" for name in ["persist-file", "pidfile", "control"]]
    sandbox.daemon("syslog-ng", "-F", "--stderr", "--no-caps", "-f", config, f"--module-path={module.parent}", *files)
    return records


def test_syslog_ng_lines_are_stored_as_messages(sandbox, node):
    records = ship_logs(sandbox, node.recipe("syslog-ng"), 50)
    assert node.wait_for(50, "logs") == records


def test_syslog_ng_batches_are_stored_as_messages(sandbox, node):
    records = ship_logs(sandbox, node.recipe("NDJSON batches"), 2500)
    assert [json.loads(content)["message"] for content in node.wait_for(2500, "logs")] == records


def test_wget_sends_the_token_in_a_url_only_with_the_documented_option(sandbox):
    secret = Secret(sandbox)
    node = secret.cluster()[0]
    token = secret.token("new", "alerts", "--scope=send:alerts", "--to=ops")
    url = f"https://alerts:{token}@{node.address}/messages?sender=alerts&recipient=ops"
    command = ["wget", f"--ca-certificate={secret.ca}", "--output-document=-", "--post-data=disk full", url]
    assert "401 Unauthorized" in sandbox.attempt(*command)[1]
    sandbox.run(*command, "--auth-no-challenge")
    assert node.contents("ops") == ["disk full"]
