"""The packages' long tests. The phase clients-load runs them."""

import collections
import time

import pytest
from harness import TIMEOUT, find_primary, kill, wait_until
from secured import Secret
from tandem_client import JobFailed, JobHandle, Tandem
from workers import processes_in, start_worker

JOBS = 20_000
GROUPS = 100
LANGUAGES = ["python", "asyncio", "javascript"]


@pytest.mark.parametrize("language", LANGUAGES)
def test_jobs_survive_kills_of_the_primary_and_of_workers(sandbox, report, language):
    secret = Secret(sandbox)
    nodes = secret.cluster()
    token = secret.token("new", "shop/app", "--prefix", "shop/", "--scope", "send", "receive")
    urls = ",".join(node.url for node in nodes)
    client = Tandem(urls, token=token, ca=secret.ca, timeout=TIMEOUT)
    queue = client.queue("shop/jobs")
    queue.create(ordered=True, lease=2, attempts=0, backoff=[])
    jobs: dict[int, JobHandle] = {}
    for group in range(GROUPS):
        numbers = range(group, JOBS, GROUPS)
        contents = [{"name": str(number), "do": ["return"], "value": number} for number in numbers]
        jobs |= dict(zip(numbers, queue.enqueue_many(contents, group=str(group), result=True), strict=True))

    def start():
        environment = {"TANDEM_URL": urls, "TANDEM_TOKEN": token, "TANDEM_CA": secret.ca}
        return start_worker(sandbox, language, environment | {"NODE_EXTRA_CA_CERTS": secret.ca}, queue.name, 16)

    output = sandbox.directory / "output"
    began = time.monotonic()
    workers = collections.deque([start(), start()])
    for fault in range(1, 10):
        wait_until("progress", lambda goal=fault * JOBS // 11: output.read_bytes().count(b"\n") >= goal)
        assert queue.status()["unread"] > 0, "the jobs ended before the faults"
        if fault % 3:
            kill(workers.popleft())
            workers.append(start())
        else:
            find_primary(nodes).restart()
    wait_until("an empty queue", lambda: not any(map(queue.status().get, ["unread", "leased", "waiting", "dead"])))
    elapsed = time.monotonic() - began
    for worker in workers:
        worker.terminate()
    assert [worker.wait(TIMEOUT) for worker in workers] == [0, 0]

    results = list(client.messages(recipient_prefix="shop/jobs.results.", limit=1000))
    stored = sorted((result["content"]["value"], result["recipient"]) for result in results)
    assert stored == [(number, f"shop/jobs.results.{jobs[number].id}") for number in range(JOBS)]
    runs = [int(line.split()[1]) for line in output.read_text().splitlines()]
    for numbers_in_order in (runs, [result["content"]["value"] for result in results]):
        groups = collections.defaultdict(list)
        for number in numbers_in_order:
            groups[number % GROUPS].append(number)
        assert all(group == sorted(group) for group in groups.values())
    assert [jobs[number].result() for number in range(0, JOBS, 997)] == list(range(0, JOBS, 997))
    report(f"{language}: {JOBS} results in {elapsed:.0f} s, 3 primaries and 6 workers killed, {len(runs)} runs")


def test_a_job_of_a_minute_leaves_the_other_slots_working(sandbox, node, report):
    queues = {language: Tandem(node.url).queue(language) for language in LANGUAGES}
    slow, counts = {}, collections.Counter[str]()
    for language, queue in queues.items():
        queue.create(attempts=1, lease=5)
        slow[language] = queue.enqueue({"name": "slow", "do": ["hold"], "value": "done"}, result=True)
        start_worker(sandbox, language, {"TANDEM_URL": node.url}, language, concurrency=8)
        wait_until("the slow job", lambda queue=queue: queue.status()["leased"] == 1)
    end = time.monotonic() + 60
    while time.monotonic() < end:
        for language, queue in queues.items():
            # These jobs end only once all seven run at the same time.
            name = f"{language}-{counts[language]}"
            jobs = queue.enqueue_many([{"name": name, "do": ["hold"]}] * 7, result=True)
            wait_until(name, lambda name=name: (sandbox.directory / "output").read_text().count(f" {name} ") == 7)
            sandbox.write(name, "")
            assert [job.result() for job in jobs] == [None] * 7
            counts[language] += 7
    sandbox.write("slow", "")
    assert [job.result() for job in slow.values()] == ["done"] * len(slow)
    assert (sandbox.directory / "output").read_text().count("start slow") == len(slow)
    report(f"Jobs finished beside the slow one: {dict(counts)}")


@pytest.mark.timeout(1200)
def test_only_bad_jobs_die_in_processes_through_deploys_and_failovers(sandbox, report):
    nodes = sandbox.cluster(3)
    urls = ",".join(node.url for node in nodes)
    client = Tandem(urls, timeout=TIMEOUT)
    queue = client.queue("jobs")
    queue.create(lease=2, attempts=2, backoff=[])
    unusual = {100: "crash", 300: "hang", 500: "exit", 700: "freeze"}
    reasons = {"crash": "killed by SIGSEGV", "hang": "timed out after 5 s", "exit": "SystemExit: 3"}
    actions = [unusual.get(number % 1000, "return") for number in range(JOBS)]
    contents = [{"name": number, "do": [do], "value": number, "seconds": 3} for number, do in enumerate(actions)]
    jobs = [job for at in range(0, JOBS, 1000) for job in queue.enqueue_many(contents[at : at + 1000], result=True)]

    def start():
        return start_worker(sandbox, "processes", {"TANDEM_URL": urls}, "jobs", 4, grace=1, timeout=5)

    output = sandbox.directory / "output"
    began = time.monotonic()
    worker = start()
    for fault in range(1, 14):
        wait_until("progress", lambda goal=fault * JOBS // 15: output.read_bytes().count(b"\n") >= goal, 2 * TIMEOUT)
        assert queue.status()["unread"] > 0, "the jobs ended before the faults"
        if fault % 4:
            worker.terminate()
            assert worker.wait(TIMEOUT) == 0
            worker = start()
        else:
            find_primary(nodes).restart()
    wait_until("an empty queue", lambda: not any(map(queue.status().get, ["unread", "leased", "waiting"])), 3 * TIMEOUT)
    elapsed = time.monotonic() - began

    results = client.messages(recipient_prefix="jobs.results.", limit=1000)
    stored = sorted((result["content"]["value"], result["recipient"]) for result in results)
    assert stored == [(n, f"jobs.results.{jobs[n].id}") for n in range(JOBS) if actions[n] not in reasons]
    assert queue.status()["dead"] == 60
    for job, action in zip(jobs, actions, strict=True):
        if action in reasons:
            with pytest.raises(JobFailed, match=reasons[action]):
                job.result()
    runs = collections.Counter(actions[int(line.split()[1])] for line in output.read_text().splitlines())

    queue.enqueue_many([{"name": "last", "do": [action]} for action in ("freeze", "hang")])
    wait_until("the last jobs", lambda: output.read_text().count("start last") >= 2)
    assert len(processes_in(sandbox.directory)) > 4
    worker.kill()
    wait_until("the end of all children", lambda: not processes_in(sandbox.directory))
    report(f"{len(stored)} results and 60 dead in {elapsed:.0f} s, 10 deploys and 3 failovers. Runs: {dict(runs)}")
