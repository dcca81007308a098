"""Replaces the kubelet and cluster DNS: runs each scheduled pod's unchanged command as a local process.

A pod gets its user, its volumes, a read-only root and a new IP address. A Service's name resolves to its ready pods.
"""

import base64
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

import requests
from control_plane import CORE, NAMESPACE
from harness import TANDEM, TIMEOUT, wait_until


class Pod:
    def __init__(self, api, manifest, number):
        self.api, self.spec, self.name = api, manifest["spec"], manifest["metadata"]["name"]
        [self.container] = self.spec["containers"]
        self.ip = f"192.0.2.{number}"
        self.is_ready = None
        # `kubectl debug --copy-to` removes the labels and the probes.
        self.is_copy = "labels" not in manifest["metadata"] and "livenessProbe" not in self.container
        sandbox, network, user = api.sandbox, f"pod{number}", self.spec["securityContext"]
        for command in [
            f"netns add {network}",
            f"link add {network} up master pods type veth peer eth0 netns {network}",
            f"-n {network} address add {self.ip}/24 dev eth0",
            f"-n {network} link set eth0 up",
            f"-n {network} link set lo up",
        ]:
            sandbox.run("ip", *command.split())
        undo(sandbox, f"ip netns delete {network}")
        undo(sandbox, f"ip link delete {network}")
        root = "--proc /proc --dev /dev --dir /etc --ro-bind programs /programs".split()
        root += "--dir /var/lib/tandem --chdir /var/lib/tandem".split()
        for path in ["/usr", "/bin", "/lib", "/lib64", "/etc/hosts", "/etc/host.conf", *swift_libraries(sandbox)]:
            root += ["--dir", os.path.dirname(path), "--ro-bind-try", path, path]
        for mount in self.container["volumeMounts"]:
            root += ["--dir", os.path.dirname(mount["mountPath"])]
            root += ["--ro-bind" if mount.get("readOnly") else "--bind", self.volume(mount["name"]), mount["mountPath"]]
        self.launcher = [
            *["nsenter", f"--net=/run/netns/{network}", "bwrap", *root, "--remount-ro", "/", "setpriv"],
            *[f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}", f"--groups={user['fsGroup']}"],
            *["env", "--ignore-environment", *self.environment()],
        ]
        self.log = sandbox.directory / f"{self.name}-{self.ip}.log"
        with self.log.open("w") as log:
            self.process = sandbox.start(*self.launcher, *self.container["command"], stderr=log)

    def execute(self, *command, **streams):
        """Replaces kubectl exec."""
        assert self.api.sandbox.start(*self.launcher, *command, **streams).wait(TIMEOUT) == 0

    def environment(self):
        values = {"PATH": "/programs:/usr/bin"}
        for entry in self.container["env"]:
            if key := entry.get("valueFrom", {}).get("secretKeyRef"):
                encoded = self.api.call("GET", f"{CORE}/secrets/{key['name']}")["data"][key["key"]]
                values[entry["name"]] = base64.b64decode(encoded).decode()
                continue
            if "valueFrom" in entry:
                assert entry["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.name"
            values[entry["name"]] = re.sub(
                r"\$\((\w+)\)", lambda match: values[match[1]], entry.get("value", self.name)
            )
        return [f"{name}={value}" for name, value in values.items()]

    def volume(self, name):
        [volume] = [volume for volume in self.spec["volumes"] if volume["name"] == name]
        files: dict[str, bytes] = {}
        directory = self.api.sandbox.directory / f"{name}-{self.ip}"
        if secret := volume.get("secret"):
            encoded = self.api.call("GET", f"{CORE}/secrets/{secret['secretName']}")["data"]
            files = {key: base64.b64decode(contents) for key, contents in encoded.items()}
        elif "configMap" in volume:
            files = self.config_map(volume["configMap"]["name"])
        elif "projected" in volume:
            path = f"{CORE}/serviceaccounts/{self.spec['serviceAccountName']}/token"
            token = self.api.call("POST", path, {"spec": {}})["status"]["token"]
            files = self.config_map("kube-root-ca.crt") | {"token": token.encode()}
        else:
            claim = self.api.items(f"{CORE}/persistentvolumeclaims")[volume["persistentVolumeClaim"]["claimName"]]
            directory = self.api.sandbox.directory / claim["spec"]["volumeName"]
        directory.mkdir(exist_ok=True)
        os.chown(directory, 0, self.spec["securityContext"]["fsGroup"])
        directory.chmod(0o2770)
        for key, contents in files.items():
            (directory / key).write_bytes(contents)
            (directory / key).chmod(secret["defaultMode"] if secret else 0o644)
        return directory

    def config_map(self, name: str) -> dict[str, bytes]:
        data = self.api.call("GET", f"{CORE}/configmaps/{name}").get("data", {})
        return {key: text.encode() for key, text in data.items()}

    def update_config_maps(self) -> None:
        """The kubelet applies the changes of a ConfigMap to running pods."""
        for volume in self.spec["volumes"]:
            if "configMap" in volume:
                keys = self.config_map(volume["configMap"]["name"])
                for file in self.volume(volume["name"]).iterdir():
                    if file.name not in keys:
                        file.unlink()

    def passes(self, probe):
        target = self.container[probe]["httpGet"]
        try:
            return requests.get(f"http://{self.ip}:{target['port']}{target['path']}", timeout=TIMEOUT).ok
        except requests.ConnectionError:
            return False

    def report_status(self):
        assert self.process.poll() is None, f"{self.name} exited"
        probes = ["readinessProbe", "startupProbe", "livenessProbe"]
        is_ready = self.is_copy or all(map(self.passes, probes))
        if is_ready != self.is_ready:
            self.is_ready = is_ready
            conditions = [{"type": "Ready", "status": str(is_ready)}]
            status = {"phase": "Running", "podIP": self.ip, "conditions": conditions}
            self.api.call("PATCH", f"{CORE}/pods/{self.name}/status", {"status": status})

    def terminate(self):
        # bwrap does not forward signals.
        os.kill(int(self.api.sandbox.run("pgrep", f"--parent={self.process.pid}")), signal.SIGTERM)
        assert self.process.wait(TIMEOUT) == 0 or self.is_copy
        # A container's other processes end with its first one.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)


def undo(sandbox, command):
    """Runs the command after the test, because the suite's tests share one network namespace."""
    sandbox.callback(subprocess.run, command.split(), check=True, timeout=TIMEOUT)


def swift_libraries(sandbox):
    """The toolchain's directory, if the program does not contain the Swift runtime."""
    return re.findall(r"=> (\S+)/libswiftCore", sandbox.run("ldd", TANDEM))


class PodRunner:
    def __init__(self, api):
        self.api = api
        self.pods = {}
        self.numbers = itertools.count(2)
        programs = api.sandbox.directory / "programs"
        programs.mkdir()
        programs.chmod(0o755)
        for suffix in ("", "-gateway"):
            if os.path.exists(TANDEM + suffix):
                Path(shutil.copy(TANDEM + suffix, programs / f"tandem{suffix}")).chmod(0o755)
        self.hosts = api.sandbox.write("hosts", "127.0.0.1 localhost\n")
        self.hosts.chmod(0o644)
        assert api.sandbox.run("ip", "route") == "", "run this suite with deploy/test kubernetes"
        api.sandbox.run("mount", "--bind", self.hosts, "/etc/hosts")
        api.sandbox.run(*"ip link add pods up address 02:00:00:00:00:01 type bridge".split())
        api.sandbox.run(*"ip address add 192.0.2.1/24 dev pods".split())
        undo(api.sandbox, "ip link delete pods")
        undo(api.sandbox, "umount /etc/hosts")

    def run_until(self, description, condition):
        def step():
            self.update_pods()
            self.update_names()
            time.sleep(0.2)
            return condition()

        wait_until(description, step)

    def update_pods(self):
        for name, manifest in self.api.items(f"{CORE}/pods").items():
            if "nodeName" not in manifest["spec"]:
                continue
            if "deletionTimestamp" in manifest["metadata"]:
                if pod := self.pods.pop(name, None):
                    pod.terminate()
                self.api.call("DELETE", f"{CORE}/pods/{name}?gracePeriodSeconds=0")
            elif name not in self.pods:
                self.pods[name] = Pod(self.api, manifest, next(self.numbers))
            else:
                self.pods[name].update_config_maps()
                self.pods[name].report_status()

    def update_names(self):
        lines = ["127.0.0.1 localhost", "192.0.2.1 kubernetes.default.svc"]
        for group in self.api.items(f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices").values():
            service = f"{group['metadata']['labels']['kubernetes.io/service-name']}.{NAMESPACE}.svc"
            for endpoint in group["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    name = f"{endpoint['hostname']}.{service}" if "hostname" in endpoint else service
                    lines.append(f"{endpoint['addresses'][0]} {name}")
        # Overwrite in place, so that no lookup sees an empty file.
        with self.hosts.open("r+") as file:
            file.write("\n".join(lines).ljust(2048, "\n"))
