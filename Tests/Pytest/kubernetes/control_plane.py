"""A real Kubernetes API server, controller manager and scheduler, in the test's own network namespace."""

import json
import secrets

import requests
from harness import TIMEOUT, wait_until

URL = "https://127.0.0.1"
NAMESPACE = "messaging"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
CONTROLLERS = [
    *["statefulset", "deployment", "replicaset", "garbagecollector", "disruption", "endpointslice"],
    *["serviceaccount", "root-ca-cert-publisher", "persistentvolume-binder", "pvc-protection"],
]


class ControlPlane:
    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.ca = sandbox.directory / "certs/apiserver.crt"
        token = secrets.token_hex()
        self.session = sandbox.enter_context(requests.Session())
        self.session.headers["Authorization"] = f"Bearer {token}"
        sandbox.write("tokens.csv", f"{token},admin,1,system:masters\n")
        config = {
            "clusters": [{"name": "test", "cluster": {"server": URL, "certificate-authority": str(self.ca)}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}],
            "current-context": "test",
        }
        self.option = f"--kubeconfig={sandbox.write('kubeconfig', json.dumps(config))}"
        sandbox.run("openssl", "genrsa", "-out", "accounts.key", "2048")
        self.start("etcd")
        self.start(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            # Pods connect too. The namespace has no other network.
            "--bind-address=0.0.0.0",
            "--secure-port=443",
            "--authorization-mode=RBAC",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--cert-dir=certs",
            "--token-auth-file=tokens.csv",
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
            f"--service-account-issuer={URL}",
            "--service-cluster-ip-range=10.96.0.0/24",
            # No kubelet reports the machines as ready.
            "--disable-admission-plugins=TaintNodesByCondition",
        )
        wait_until("the API server", self.is_ready)
        common = [self.option, "--secure-port=0", "--leader-elect=false"]
        controllers = f"--controllers={','.join(CONTROLLERS)}"
        self.start("kube-controller-manager", *common, controllers, f"--root-ca-file={self.ca}")
        self.start("kube-scheduler", *common)
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": labels}})

    def start(self, program, *options):
        with (self.sandbox.directory / f"{program}.log").open("w") as log:
            self.sandbox.start(program, *options, stdout=log, stderr=log)

    def is_ready(self):
        try:
            return self.ca.exists() and self.request("GET", "/readyz").ok
        except requests.ConnectionError:
            return False

    def request(self, method, path, body=None):
        headers = {"Content-Type": "application/merge-patch+json"} if method == "PATCH" else {}
        return self.session.request(
            method, URL + path, json=body, headers=headers, verify=str(self.ca), timeout=TIMEOUT
        )

    def call(self, method, path, body=None):
        response = self.request(method, path, body)
        assert response.ok, response.text
        return response.json()

    def items(self, path):
        return {item["metadata"]["name"]: item for item in self.call("GET", path)["items"]}

    def kubectl(self, *arguments):
        return self.sandbox.run("kubectl", self.option, *arguments)

    def add_machine(self, name):
        metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
        status = {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "100"}}
        self.call("POST", "/api/v1/nodes", {"metadata": metadata, "status": status})

    def add_volume(self, name):
        path = str(self.sandbox.directory / name)
        spec = {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": path}}
        self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})
