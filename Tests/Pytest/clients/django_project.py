"""A new Django project with its own PostgreSQL and cluster."""

import os
import shutil
import signal
import subprocess

from harness import TANDEM, TIMEOUT, recipe, wait_until
from tandem_client import Tandem
from workers import HERE, PYTHON


class Postgres:
    # PostgreSQL refuses to run as root. In a user namespace, it has another ID but can still read root's files.
    PREFIX = ["unshare", "--map-user=1000"] if os.getuid() == 0 else []

    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.port = str(sandbox.port())
        sandbox.run(*self.PREFIX, "initdb", "--no-sync", "--auth=trust", "--username=postgres", "database")
        self.start()

    def start(self):
        address = ["-h", "127.0.0.1", "-p", self.port]
        self.process = self.sandbox.start(*self.PREFIX, "postgres", "-D", "database", "-F", "-k", "", *address)
        self.sandbox.callback(self.stop)
        wait_until("PostgreSQL", lambda: subprocess.call(["pg_isready", "--quiet", *address]) == 0)

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.process.wait(TIMEOUT)


class Project:
    def __init__(self, sandbox, package):
        self.sandbox = sandbox
        self.nodes = sandbox.cluster(3)
        self.database = Postgres(sandbox)
        urls = ",".join(node.url for node in self.nodes)
        self.client = Tandem(urls, timeout=TIMEOUT)
        self.environment = {"PYTHONPATH": str(package), "TANDEM_URL": urls, "TANDEM_BINARY": TANDEM}

    def create_shop(self):
        self.run("-m", "django", "startproject", "mysite", ".")
        shutil.copytree(HERE / "shop", self.sandbox.directory / "shop")
        self.set_up("mysite/settings.py")
        self.configure("INSTALLED_APPS += ['shop']")
        self.run("manage.py", "migrate", "auth")

    def set_up(self, settings):
        self.settings = settings
        database = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": self.database.port}
        self.configure(f"DATABASES['default'] = {database | {'NAME': 'postgres', 'USER': 'postgres'}}")
        self.configure(recipe("Set up", {}, index=1, name="django"))

    def configure(self, code):
        with open(self.sandbox.directory / self.settings, "a") as settings:
            print(code, file=settings)

    def start(self, *arguments, **options):
        return self.sandbox.start(PYTHON, *arguments, env=self.environment, **options)

    def run(self, *arguments):
        process = self.start(*arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output = process.communicate(timeout=8 * TIMEOUT)[0]
        assert process.returncode == 0, output
        return output

    def shell(self, code):
        self.run("manage.py", "shell", "--command", code)
