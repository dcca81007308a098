"""Tasks that redrive a dead-letter queue."""

from aws import access_key, client, fail_over, fails
from harness import TANDEM, find_primary, wait_until
from queues import Queue, bodies, entries, redrive_to
from secured import Secret


def fill(dead, count, sqs=None, prefix=""):
    """Returns a new source queue, whose messages have all moved to `dead`."""
    kind = {"FifoQueue": "true", "ContentBasedDeduplication": "true"} if dead.name.endswith(".fifo") else {}
    source = Queue(sqs or dead.sqs, prefix, RedrivePolicy=redrive_to(dead), **kind)
    goal = dead.counts()[0] + count
    for start in range(0, count, 10):
        numbers = range(start, min(start + 10, count))
        source.send_message_batch(Entries=entries(*[{"MessageBody": str(n), "MessageGroupId": "g"} for n in numbers]))

    def has_moved():
        source.receive_message(MaxNumberOfMessages=10, VisibilityTimeout=0)
        return dead.counts()[0] == goal

    wait_until("the dead letters", has_moved)
    return source


def latest(dead):
    return dead.sqs.list_message_move_tasks(SourceArn=dead.arn())["Results"][0]


def outcome(dead):
    return wait_until("the end of the task", lambda: (task := latest(dead))["Status"] != "RUNNING" and task)


def test_messages_return_to_their_own_sources(sqs, queue):
    sources = [fill(queue, 2), fill(queue, 3)]
    sqs.start_message_move_task(SourceArn=queue.arn())
    counts = {"ApproximateNumberOfMessagesMoved": 5, "ApproximateNumberOfMessagesToMove": 5}
    assert outcome(queue).items() >= (counts | {"Status": "COMPLETED"}).items()
    assert [each.counts()[0] for each in [queue, *sources]] == [0, 2, 3]
    assert sources[0].receive()[0]["Attributes"]["ApproximateReceiveCount"] == "1"


def test_a_task_with_a_destination_and_a_rate_can_be_cancelled(sqs, queue):
    fill(queue, 100)
    target = Queue(sqs)
    request = {"SourceArn": queue.arn(), "DestinationArn": target.arn(), "MaxNumberOfMessagesPerSecond": 1}
    handle = sqs.start_message_move_task(**request)["TaskHandle"]
    with fails("InvalidParameterValue", "already"):
        sqs.start_message_move_task(**request)
    assert latest(queue).items() >= (request | {"TaskHandle": handle, "Status": "RUNNING"}).items()
    moved = sqs.cancel_message_move_task(TaskHandle=handle)["ApproximateNumberOfMessagesMoved"]
    assert latest(queue)["Status"] == "CANCELLED"
    assert (target.counts()[0], queue.counts()[0]) == (moved, 100 - moved)
    with fails("ResourceNotFoundException", status=404):
        sqs.cancel_message_move_task(TaskHandle=handle)


def test_a_task_takes_a_message_that_has_used_its_receives_in_the_source(sqs):
    dead = Queue(sqs, FifoQueue="true", RedrivePolicy=redrive_to(Queue(sqs, FifoQueue="true")))
    source = fill(dead, 2)
    dead.receive(MaxNumberOfMessages=1, VisibilityTimeout=1)
    wait_until("the timeout", lambda: dead.counts() == [2, 0, 0])
    sqs.start_message_move_task(SourceArn=dead.arn())
    assert outcome(dead)["ApproximateNumberOfMessagesMoved"] == 2
    assert bodies(source.receive()) == ["0", "1"]


def test_invalid_tasks_are_refused_or_fail(sqs, queue):
    with fails("InvalidParameterValue", "dead-letter queue"):
        sqs.start_message_move_task(SourceArn=queue.arn())
    fill(queue, 0)
    with fails("ResourceNotFoundException", status=404):
        sqs.start_message_move_task(SourceArn=queue.arn(), DestinationArn=queue.arn() + "-missing")
    queue.send_message(MessageBody="not a dead letter")
    sqs.start_message_move_task(SourceArn=queue.arn())
    assert outcome(queue)["FailureReason"] == "CouldNotDetermineMessageSource"
    assert queue.counts() == [1, 0, 0]


def test_a_task_survives_a_failover_and_keeps_the_order(sandbox):
    # The handled messages must stay, to be counted.
    nodes = sandbox.cluster(3, "--sqs-remove-handled=1h")
    dead = Queue(client(nodes[2]), FifoQueue="true")
    source = fill(dead, 100)
    dead.sqs.start_message_move_task(SourceArn=dead.arn(), MaxNumberOfMessagesPerSecond=10)
    fail_over(nodes, nodes[2])
    assert outcome(dead)["ApproximateNumberOfMessagesMoved"] == 100
    assert nodes[2].contents(source.name) == [str(number) for number in range(100)] * 2
    assert bodies(source.receive()) == list("0123456789")


def test_a_task_fails_at_the_quota_of_its_destination(sandbox, node):
    dead = Queue(client(node))
    fill(dead, 30)
    target = Queue(dead.sqs)
    rule = ["--recipient", target.name, "--max-messages", "25", "--when-full", "refuse"]
    sandbox.run(TANDEM, "retention", "rule", "set", "small", *rule, "--url", node.url)
    dead.sqs.start_message_move_task(SourceArn=dead.arn(), DestinationArn=target.arn())
    assert outcome(dead)["FailureReason"] == "OverLimit"
    assert (target.counts()[0], dead.counts()[0]) == (20, 10)


def test_a_confined_key_moves_messages_only_inside_its_prefix_and_is_audited(capfd, sandbox):
    secret = Secret(sandbox)
    node = find_primary(secret.cluster())
    operator = client(node, access_key(secret, "operator", "--scope", "admin"))
    shop = client(node, access_key(secret, "shop", "--prefix", "shop-", "--scope", "send", "receive"))
    dead, outside = Queue(shop, "shop-"), Queue(operator)
    own = fill(dead, 2, prefix="shop-")
    foreign = fill(dead, 1, operator)
    for arns in [{"SourceArn": outside.arn()}, {"SourceArn": dead.arn(), "DestinationArn": outside.arn()}]:
        with fails("AccessDenied", status=403):
            shop.start_message_move_task(**arns)
    handle = shop.start_message_move_task(SourceArn=dead.arn())["TaskHandle"]
    assert "NonExistentQueue" in outcome(dead)["FailureReason"]
    assert [each.counts()[0] for each in (own, foreign, dead)] == [2, 0, 1]
    with fails("ResourceNotFoundException", status=404):
        shop.cancel_message_move_task(TaskHandle=handle)
    lines: list[str] = []

    def has_logged_the_cancellation():
        lines.extend(capfd.readouterr().err.splitlines())
        return any("CancelMessageMoveTask" in line for line in lines)

    wait_until("the audit log", has_logged_the_cancellation)
    for action, result in [("Start", "succeeded"), ("Start", "denied"), ("Cancel", "failed")]:
        parts = [f'action="SQS {action}MessageMoveTask"', f"outcome={result}", "subject=shop", f"target={dead.name}"]
        assert any(all(part in line for part in parts) for line in lines), parts


def test_a_task_and_a_fifo_send_use_the_daily_allowance(sandbox):
    secret = Secret(sandbox)
    node = find_primary(secret.cluster())
    dead = Queue(client(node, access_key(secret, "operator", "--scope", "admin")), FifoQueue="true")
    source = fill(dead, 20)
    sqs = client(node, access_key(secret, "app", "--scope", "send", "receive", "--quota", "stored=2KiB"), attempts=1)
    sqs.start_message_move_task(SourceArn=dead.arn())
    assert outcome(dead)["ApproximateNumberOfMessagesMoved"] == 20
    with fails("RequestThrottled", "daily allowance", status=403):
        sqs.send_message(QueueUrl=source.url, MessageBody="x" * 1000, MessageGroupId="g")
    fill(dead, 20)
    with fails("RequestThrottled", "daily allowance", status=403):
        sqs.start_message_move_task(SourceArn=dead.arn())
