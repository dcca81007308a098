"""When the Python worker command waits for the application's threads, and when it forces its exit."""

import pytest
from harness import TIMEOUT, wait_until
from worker_command import call, output_of

EXECUTORS = """
import concurrent.futures, threading
atexit.register(say, "the exit handler ran")

def wait():
    os.mkdir("waiting")
    time.sleep(600)

@queue.task
def blocks():
    concurrent.futures.ThreadPoolExecutor().submit(wait).result()

@queue.task
async def awaits():
    await asyncio.to_thread(wait)

@queue.task
async def cleans_up():
    try:
        os.mkdir("waiting")
        await asyncio.sleep(600)
    finally:
        await asyncio.to_thread(time.sleep, 600)

@queue.task
def pools():
    global pool
    pool = concurrent.futures.ProcessPoolExecutor(1)
    pool.submit(abs, 1).result()
    blocks()

@queue.task
def downloads():
    import boto3
    silent = socket.create_server(("127.0.0.1", 0))
    url = f"http://127.0.0.1:{silent.getsockname()[1]}"
    s3 = boto3.client("s3", "us-east-1", endpoint_url=url, aws_access_key_id="a", aws_secret_access_key="b")
    s3.meta.events.register("before-send", lambda **_: os.makedirs("waiting", exist_ok=True))
    s3.download_file("bucket", "key", "file")

def leave_thread():
    def finish():
        threading.main_thread().join()
        time.sleep(1.5)
        say("the thread finished")

    threading.Thread(target=finish, daemon=False).start()
    os.mkdir("waiting")

@queue.task
def obeys():
    leave_thread()
    current_job().cancelled.wait()

@queue.task
async def sleeps():
    leave_thread()
    await asyncio.sleep(600)
"""


@pytest.mark.parametrize("task", ["blocks", "awaits", "cleans_up", "pools", "downloads", "obeys", "sleeps"])
def test_the_command_waits_for_threads_unless_a_cancelled_job_waits_for_an_executor(sandbox, queue, start, task):
    call(queue, task)
    worker = start(EXECUTORS, "--threads=1 --grace=0")
    wait_until("the job", (sandbox.directory / "waiting").exists)
    worker.terminate()
    output = output_of(worker)
    assert output.count("the exit handler ran") == 1
    is_forced = task not in ("obeys", "sleeps")
    assert ("Forcing the exit" in output) == is_forced
    assert ("the thread finished" in output) != is_forced
    assert {"leased": 0, "waiting": 0, "dead": 1}.items() <= queue.status().items()


BACKGROUND_WORK = """
import concurrent.futures, contextlib, threading
executor = concurrent.futures.ThreadPoolExecutor(5)

def wait_for_exit():
    # The interpreter waits for its executors before it ends the main thread, but first refuses new calls.
    with contextlib.suppress(RuntimeError):
        while True:
            concurrent.futures.ThreadPoolExecutor().submit(time.sleep, 0.05).result()

def send_mail():
    wait_for_exit()
    # A forced exit would come after a second.
    time.sleep(1.5)
    say("sent a mail")

@queue.task
def leaves_work():
    executor.submit(send_mail)

@queue.task
def blocks():
    os.mkdir("waiting")
    time.sleep(600)

@queue.task
async def ignores_cancellation():
    os.mkdir("waiting")
    while True:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(600)

@queue.task
async def awaits_a_call_that_ends():
    os.mkdir("waiting")
    await asyncio.to_thread(wait_for_exit)
"""


@pytest.mark.parametrize("task", ["blocks", "ignores_cancellation", "awaits_a_call_that_ends"])
def test_a_job_that_outlasts_the_grace_period_does_not_drop_the_work_of_others(sandbox, queue, start, task):
    worker = start(BACKGROUND_WORK, "--threads=1 --grace=0")
    for job in [call(queue, "leaves_work") for _ in range(5)]:
        job.result(TIMEOUT)
    call(queue, task)
    wait_until("the job", (sandbox.directory / "waiting").exists)
    worker.terminate()
    assert output_of(worker).count("sent a mail") == 5
    assert {"leased": 0, "waiting": 0, "dead": 1}.items() <= queue.status().items()
