"""The wheel in a new Django project with PostgreSQL. `Tests/Tools/phases/clients PATH --django` runs these tests."""

import concurrent.futures
import itertools
import os
import re
import shutil
import subprocess
import threading
import time
from pathlib import Path

import pytest
import requests
import yaml
from django_project import Project
from harness import TIMEOUT, find_primary, kill, recipe, wait_for_http, wait_until
from tandem_client import JobFailed
from workers import HERE, PYTHON, processes_in

TASKS = 5000
GUNICORN = "gunicorn mysite.wsgi --bind=127.0.0.1:{port} --workers=2"
SERVERS = {
    "gunicorn": f"{GUNICORN} --preload",
    "gunicorn-threads": f"{GUNICORN} --threads=4",
    "gunicorn-gevent": f"{GUNICORN} --worker-class=gevent",
    "uvicorn": "uvicorn mysite.asgi:application --port={port} --no-access-log",
}


class Traefik:
    """After a start, it responds with 404 until it has found its routes."""

    def __init__(self, sandbox, nodes):
        self.sandbox = sandbox
        self.address = f"127.0.0.1:{sandbox.port()}"
        self.url = f"http://{self.address}"
        self.routes = {
            "routers": {"tandem": {"rule": "PathPrefix(`/`)", "service": "tandem"}},
            "services": {"tandem": {"loadBalancer": {"servers": [{"url": node.url} for node in nodes]}}},
        }
        (sandbox.directory / "routes").mkdir()

    def start(self):
        self.sandbox.write("routes/tandem.yaml", "")
        offline = ["--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"]
        routing = [f"--entryPoints.web.address={self.address}", "--providers.file.directory=routes"]
        checks = ["--ping.entryPoint=web", "--accessLog.filePath=not-found", "--accessLog.filters.statusCodes=404"]
        self.process = self.sandbox.start("traefik", *offline, *routing, *checks)
        wait_for_http(f"{self.url}/ping")

    def add_routes(self):
        self.sandbox.write("routes/tandem.yaml", yaml.safe_dump({"http": self.routes}))
        wait_for_http(f"{self.url}/readyz")


@pytest.fixture(scope="session")
def package(tmp_path_factory):
    directory = tmp_path_factory.mktemp("package")
    [wheel] = Path(os.environ["TESTED_PACKAGES"]).glob("*.whl")
    subprocess.check_call([PYTHON, "-m", "pip", "install", "--no-deps", "--no-index", "--target", directory, wheel])
    return directory


@pytest.fixture
def project(sandbox, package):
    project = Project(sandbox, package)
    project.create_shop()
    return project


def test_the_features_of_djangos_guide(project):
    project.configure("TASKS['default']['OPTIONS'] = {'QUEUE_SETTINGS': {'attempts': 2, 'backoff': []}}")
    project.shell("import shop.guide")


def test_the_documented_test_leaves_the_real_cluster_alone(project):
    project.configure(f"TASKS['default']['OPTIONS'] = {{'URL': [{project.nodes[0].url!r}]}}")
    # PostgreSQL can't drop the test database while a thread of the worker is connected to it.
    project.configure("DATABASES['default']['CONN_MAX_AGE'] = 600")
    project.sandbox.write("test_shop.py", recipe("Test", {}, index=1, name="django"))
    project.run("-m", "pytest", "--ds=mysite.settings", "test_shop.py", "-W", "error::pytest.PytestWarning")
    assert not list(project.client.messages())


def test_a_worker_cleans_up_between_tasks(sandbox, project):
    project.configure("DATABASES['default']['CONN_MAX_AGE'] = None")
    queue = project.client.queue("default")
    queue.create(attempts=1)
    project.start("manage.py", "tandem_worker", "--queue=default", "--processes=1", "--timeout=5")

    def call(name, *args):
        return queue.enqueue({"task": f"shop.tasks.{name}", "args": args}, result=True).result(TIMEOUT)["value"]

    drop = f"SELECT pg_terminate_backend({call('open_connections')}, {1000 * TIMEOUT})"
    assert (sandbox.directory / "cache-closed").exists()
    assert sandbox.run("psql", f"postgresql://postgres@127.0.0.1:{project.database.port}", "-tc", drop) == "t"
    assert call("has_group", "none") is False
    assert [call("count_loops"), call("count_loops")] == [1, 1]
    with pytest.raises(JobFailed, match="timed out"):
        call("hang")
    assert (sandbox.directory / "cleaned-up").exists()

    content = '{"task":"shop.tasks.has_group","args":[1e999]}'
    body = f'{{"sender":"a","recipient":"default","attributes":{{"tandem-result":"1h"}},"content":{content}}}'
    sent = project.nodes[0].request("POST", "/messages", data=body, headers={"Content-Type": "application/json"})
    assert queue.job(sent.json()["id"]).result(TIMEOUT)["value"] is False


@pytest.mark.parametrize("slots", ["--processes=1", "--threads=1"])
def test_jobs_share_the_cache_client_of_their_thread(project, slots):
    queue = project.client.queue("default")
    queue.create(attempts=1)
    jobs = queue.enqueue_many([{"task": "shop.tasks.count_cache_clients"}] * 3, result=True)
    project.run("manage.py", "tandem_worker", "--queue=default", slots, "--until-empty")
    assert [job.result()["value"] for job in jobs] == [1, 1, 1]


def test_a_task_can_use_a_pool_of_processes(sandbox, project):
    manage = (sandbox.directory / "manage.py").read_text()
    # This is the default up to Python 3.13.
    forking = "import multiprocessing; multiprocessing.set_start_method('fork'); main()"
    sandbox.write("manage.py", manage.replace("    main()", f"    {forking}"))
    queue = project.client.queue("default")
    queue.create(attempts=1)
    job = queue.enqueue({"task": "shop.tasks.use_pool"}, result=True)
    project.run("manage.py", "tandem_worker", "--queue=default", "--processes=1", "--timeout=20", "--until-empty")
    assert job.result()["value"] == "Group"


@pytest.mark.parametrize("slots", ["--processes=1", "--processes=1 --preload", "--threads=1"])
def test_a_forked_pool_has_its_own_connections(project, slots):
    project.configure("DATABASES['pooled'] = DATABASES['default'] | {'OPTIONS': {'pool': {'min_size': 1}}}")
    project.configure("DATABASES['pooled']['OPTIONS']['pool']['max_size'] = 1")
    project.configure("DATABASES['memory'] = {'ENGINE': 'django.db.backends.sqlite3', 'NAME': ':memory:'}")
    queue = project.client.queue("default")
    queue.create(attempts=1)
    job = queue.enqueue({"task": "shop.tasks.query_in_pool"}, result=True)
    project.run("manage.py", "tandem_worker", "--queue=default", *slots.split(), "--timeout=20", "--until-empty")
    before, forked, after = job.result()["value"]
    assert before == after
    assert [name for name in before if forked[name] == before[name]] == ["memory"]


def test_an_abandoned_job_ends_with_the_command_but_not_with_call_command(project):
    queue = project.client.queue("default")
    queue.create(attempts=1)
    for name in ("wait_in_executor", "await_executor"):
        queue.enqueue({"task": f"shop.tasks.{name}"})
        worker = project.start("manage.py", "tandem_worker", "--threads=1", "--timeout=0.5", "--until-empty")
        assert worker.wait(TIMEOUT) == 0
    queue.enqueue({"task": "shop.tasks.wait_in_executor"})
    code = """
import os, time
from django.core.management import call_command
call_command("tandem_worker", threads=1, timeout=0.1, until_empty=True)
time.sleep(2)
os._exit(7)
"""
    assert project.start("manage.py", "shell", "--command", code).wait(TIMEOUT) == 7
    assert queue.status()["dead"] == 3


def test_preloaded_children_get_their_own_rows_from_sqlalchemy(sandbox, project):
    code = f"""
import sqlalchemy, tandem_client
engine = sqlalchemy.create_engine("postgresql+psycopg://postgres@127.0.0.1:{project.database.port}")
metadata = sqlalchemy.MetaData()
sqlalchemy.Table("users", metadata, sqlalchemy.Column("id", sqlalchemy.Integer))
metadata.create_all(engine)

@tandem_client.Tandem().queue("rows").task
def row(number):
    with engine.connect() as connection:
        return connection.scalar(sqlalchemy.select(sqlalchemy.literal(number)))
"""
    sandbox.write("rows.py", code)
    queue = project.client.queue("rows")
    queue.create(attempts=1)
    jobs = queue.enqueue_many([{"task": "row", "args": [number]} for number in range(200)], result=True)
    options = ["--processes=4", "--preload", "--until-empty", "--timeout=10"]
    assert "--preload" not in project.run("-m", "tandem_client", "work", "rows", *options)
    assert [job.result() for job in jobs] == list(range(200))


def test_an_old_worker_costs_a_task_no_attempt(sandbox, project):
    code = """
from django.tasks import task
from tandem_client.django import task_options

@task
@task_options(attempts=1, expires="1h", group="once")
def charge(): pass
"""
    sandbox.write("billing.py", code)
    project.configure("TASKS['default']['OPTIONS'] |= {'MODULES': ['billing'], 'QUEUE_SETTINGS': {'backoff': []}}")
    project.shell("import billing; billing.charge.enqueue()")
    [message] = project.client.messages(recipient="default")
    assert message["group"] == "once" and message["expires"]
    job = project.client.queue("default").enqueue({"task": "billing.charge", "args": ["newer"]}, result=True)
    project.run("manage.py", "tandem_worker", "--queue=default", "--processes=1", "--until-empty")
    with pytest.raises(JobFailed, match="positional argument") as failure:
        job.result()
    assert failure.value.attempt == 10
    finished = re.findall(rf"default:{job.id}:\S+ finished (\w+)", (sandbox.directory / "signals").read_text())
    assert finished == ["READY"] * 9 + ["FAILED"]


def test_the_options_of_another_backends_task_hold(sandbox, project):
    code = """
from django.tasks import task
from tandem_client.django import task_options

@task(backend="other")
@task_options(attempts=1)
def charge(): 1 / 0
"""
    sandbox.write("billing.py", code)
    project.configure("TASKS['other'] = {'BACKEND': 'django.tasks.backends.dummy.DummyBackend'}")
    project.configure("TASKS['default']['OPTIONS'] |= {'MODULES': ['billing'], 'QUEUE_SETTINGS': {'backoff': []}}")
    project.shell("import billing; billing.charge.using(backend='default').enqueue()")
    project.run("manage.py", "tandem_worker", "--queue=default", "--processes=1", "--until-empty")
    assert re.findall(r"finished (\w+)", (sandbox.directory / "signals").read_text()) == ["FAILED"]


def test_a_job_is_stored_once_all_transactions_have_committed(project):
    project.configure("DATABASES['other'] = dict(DATABASES['default'])")
    project.shell("import shop.commits")


def test_an_id_reveals_no_other_result(project):
    project.configure("TASKS['default']['QUEUES'] += ['long' * 20 + end for end in 'ab']")
    project.shell("import shop.ids")
    project.configure("TASKS['default']['QUEUES'] = []; TASKS['default']['OPTIONS']['QUEUE_PREFIX'] = 'shop & co/'")
    project.shell("import shop.ids")


def test_the_test_runner_leaves_the_real_cluster_alone(project):
    project.configure(f"TASKS['default']['OPTIONS']['URL'] = {project.nodes[0].url!r}")
    for processes in ("1", "2"):
        output = project.run("manage.py", "test", "shop.cases", "--parallel", processes)
        assert "Ran 4 tests" in output and "TEST_RUNNER" not in output
    assert not list(project.client.messages())
    project.configure("del TEST_RUNNER")
    status, errors = project.sandbox.attempt(PYTHON, "manage.py", "test", "shop.cases.First", env=project.environment)
    assert status == 1 and "TandemRunner" in errors and "errors=2" in errors
    assert not list(project.client.messages())


@pytest.mark.parametrize("slots", ["--processes=3", "--threads=3"])
def test_each_timeout_and_crash_sends_one_task_finished(sandbox, project, slots):
    queue = project.client.queue("default")
    queue.create(attempts=1)
    calls = [("sleep", [False]), ("sleep", [True]), ("hang", [])] + [("crash", [])] * ("processes" in slots)
    jobs = queue.enqueue_many([{"task": f"shop.tasks.{name}", "args": args} for name, args in calls])
    output = project.run("manage.py", "tandem_worker", "--queue=default", slots, "--timeout=4", "--until-empty")
    finished = re.findall(r"default:(\d+):\S+ finished (\w+)", (sandbox.directory / "signals").read_text())
    assert sorted(finished) == sorted((str(job.id), "FAILED") for job in jobs)
    assert output.count("(shop.tasks.sleep): attempt 1 failed: timed out") == 2
    assert len(re.findall(r'shop/tasks.py", line \d+,? in sleep', output)) >= 2


def test_a_worker_starts_in_an_untidy_project_and_says_what_is_wrong(sandbox, project):
    for package in ("legacy", "reports", "reports/tasks"):
        (sandbox.directory / package).mkdir()
        sandbox.write(f"{package}/__init__.py", "")
    sandbox.write("legacy/tasks.py", "import missing_library")
    sandbox.write("reports/tasks/nightly.py", recipe("Attempts and periodic tasks", {}, name="django"))
    project.configure("INSTALLED_APPS += ['legacy', 'reports']; TIME_ZONE = 'Asia/Tokyo'")
    project.configure("TASKS['default']['OPTIONS']['QUEUE_SETTINGS'] = {'attempts': 3}")
    project.client.queue("default").create()
    command = ["manage.py", "tandem_worker", "--processes=1", "--until-empty", "-v2"]
    output = project.run(*command)
    assert output.count("Can't import legacy.tasks") == 1 and re.search("queue set default .* --attempts 3", output)
    [periodic] = project.client.request("GET", "/recurring")["recurring"]
    assert periodic["timeZone"] == "Asia/Tokyo"

    manage = (sandbox.directory / "manage.py").read_text()
    sandbox.write("manage.py", manage.replace("django.core.management", "configurations.management"))
    # django-configurations sets the older mail settings, which conflict with this one.
    project.configure("del MAILERS")
    project.configure("import configurations\nsettings = {k: v for k, v in globals().items() if k.isupper()}")
    project.configure("Site = type('Site', (configurations.Configuration,), settings)")
    project.environment["DJANGO_CONFIGURATION"] = "Site"
    sandbox.write("legacy/tasks.py", "from django.db import connection\nconnection.connect()")
    project.client.request("POST", f"/recurring/{periodic['name']}/run")
    for name in ("default", "emails"):
        project.client.queue(name).enqueue({"task": "shop.tasks.backend_pid"}, result=True)
    output = project.run(*command, "--preload")
    assert output.count("(shop.tasks.backend_pid): attempt 1 succeeded") == 2
    results = [each for each in project.client.messages() if ".results." in each["recipient"]]
    assert len({each["content"]["value"]["value"] for each in results}) == 2
    # The project has no table of sessions.
    assert "clear_sessions): attempt 1 failed" in output and project.client.queue("default").status()["dead"] == 1


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_wagtail_needs_only_settings(sandbox, package, report):
    project = Project(sandbox, package)
    project.run("-m", "wagtail.bin.wagtail", "start", "mysite", ".")
    project.set_up("mysite/settings/base.py")
    project.configure("INSTALLED_APPS = list(dict.fromkeys([*INSTALLED_APPS, 'django.contrib.postgres']))")
    project.configure("TASKS['default']['QUEUES'] += ['reports']")
    project.configure("TASKS['default']['OPTIONS']['QUEUE_SETTINGS'] = {'attempts': 1}")
    project.run("manage.py", "migrate")
    shutil.copy(HERE / "wagtail_editor.py", sandbox.directory)

    def memory_after(edits, *options):
        """The MiB of all of the worker's processes. Each has its share of a shared page."""
        worker = project.start("manage.py", "tandem_worker", "--processes=2", *options)
        project.shell(f"import wagtail_editor; wagtail_editor.edit({edits})")
        usage = "".join(Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in processes_in(sandbox.directory))
        worker.terminate()
        assert worker.wait(TIMEOUT) == 0
        return sum(map(int, re.findall(r"(?m)^Pss: +(\d+)", usage))) / 1024

    separate, preloaded = memory_after(10), memory_after(200, "--preload")
    assert project.client.queue("default").status()["dead"] == 0
    report(f"Wagtail: 200 edits, none stale, no failure; {preloaded:.0f} MiB with --preload, {separate:.0f} without")
    assert preloaded <= 0.35 * separate


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_tasks_finish_through_a_database_restart_a_deploy_and_a_failover(project, report):
    # Persistent connections are the ones that go stale.
    project.configure("DATABASES['default']['CONN_MAX_AGE'] = None")
    project.shell(f"from shop.tasks import *\nfor number in range({TASKS}): create_group.enqueue(str(number))")
    queue = project.client.queue("default")
    signals = project.sandbox.directory / "signals"
    command = ["manage.py", "tandem_worker", "--queue=default", "--processes=4"]

    def progress(share):
        wait_until("progress", lambda: signals.read_text().count("SUCCESSFUL") >= share * TASKS, 3 * TIMEOUT)

    began = time.monotonic()
    worker = project.start(*command)
    progress(0.1)
    project.database.stop()
    wait_until("a failure", lambda: "finished READY" in signals.read_text())
    project.database.start()
    progress(0.3)
    worker.terminate()
    assert worker.wait(TIMEOUT) == 0
    project.start(*command)
    progress(0.5)
    assert queue.status()["backlog"] > 0, "the tasks ended before the faults"
    find_primary(project.nodes).restart()
    progress(1)
    wait_until("an empty queue", lambda: not any(map(queue.status().get, ["unread", "leased", "waiting", "dead"])))
    elapsed = time.monotonic() - began
    results = project.client.messages(recipient_prefix="default.results.", limit=1000)
    assert sorted(int(result["content"]["value"]["value"]) for result in results) == list(range(TASKS))
    project.shell(f"assert Group.objects.count() == {TASKS}")
    report(f"{TASKS} tasks in {elapsed:.0f} s, {signals.read_text().count('finished READY')} retries, none dead")


@pytest.mark.slow
@pytest.mark.parametrize("server", SERVERS)
def test_views_enqueue_through_a_proxy_restart_and_a_failover(sandbox, project, server, report):
    proxy = Traefik(sandbox, project.nodes)
    proxy.start()
    proxy.add_routes()
    project.environment["TANDEM_URL"] = proxy.url
    project.configure("ROOT_URLCONF = 'shop.urls'")
    port = sandbox.port()
    project.start("-m", *SERVERS[server].format(port=port).split())
    wait_for_http(f"http://127.0.0.1:{port}/ready")
    # Django itself can't run async views under gevent.
    views = ["blocking", "blocking" if "gevent" in server else "awaiting"] * 3
    names, stop = map(str, itertools.count()), threading.Event()
    statuses: dict[str, int] = {}

    def browse(view):
        while not stop.is_set():
            name = next(names)
            statuses[name] = requests.get(f"http://127.0.0.1:{port}/{view}/{name}", timeout=TIMEOUT).status_code

    def progress():
        goal = len(statuses) + 50
        wait_until("more requests", lambda: len(statuses) >= goal)

    with concurrent.futures.ThreadPoolExecutor(len(views)) as pool:
        browsers = pool.map(browse, views)
        try:
            progress()
            kill(proxy.process)
            proxy.start()
            wait_until("a 404 for a view", lambda: "POST /messages" in (sandbox.directory / "not-found").read_text())
            proxy.add_routes()
            progress()
            find_primary(project.nodes).restart()
            progress()
        finally:
            stop.set()
        list(browsers)
    assert set(statuses.values()) == {200}
    assert sorted(job["content"]["args"][0] for job in project.client.messages(recipient="default")) == sorted(statuses)
    report(f"{server}: {len(statuses)} requests, each with status 200 and one job")
