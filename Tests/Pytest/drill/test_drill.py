"""One seeded disaster after another. A seed fixes the choices, but not their timing.

The drill has no partitions, and its kills lose no unsynced writes.
"""

import collections
import concurrent.futures
import os
import random
import time

from balancer import Balancer
from disasters import KINDS, RandomDisaster
from machines import can_mount
from recovery import Operator, UnluckyOperator
from rounds import cluster_under_traffic, recover_and_check

SHAPES = ["a", "ab", "abw", "abc", "abl", "abwl", "abcl"]
IS_LONG = os.environ.get("TANDEM_LONG_TESTS") == "1"
FIRST_SEED = int(os.environ.get("DRILL_SEED", time.time() if IS_LONG else 0))
SEEDS = int(os.environ.get("DRILL_SEEDS", 63 if IS_LONG else len(SHAPES)))
CLUSTERS_AT_ONCE = int(os.environ.get("DRILL_JOBS", len(SHAPES)))
ROUNDS = int(os.environ.get("DRILL_ROUNDS", 5 if IS_LONG else 2))


def drill(directory, seed):
    """Returns how often each disaster and each action occurred."""
    counts: collections.Counter[str] = collections.Counter()
    # Each round has its own generator, so the timing of one does not change the choices of the next.
    generators = [random.Random(f"{seed} {number}") for number in range(ROUNDS)]
    # A few consecutive seeds cover every kind in their first rounds.
    kinds = [KINDS[seed % len(KINDS)], *(choices.choice(KINDS) for choices in generators[1:])]
    if not can_mount():
        kinds = [RandomDisaster.hung_nodes if kind is RandomDisaster.full_disks else kind for kind in kinds]
    options = {"is_secured": seed % 3 == 0, "has_small_disks": RandomDisaster.full_disks in kinds}
    with cluster_under_traffic(directory, SHAPES[seed % len(SHAPES)], **options) as (cluster, ledger):
        balancer = Balancer(cluster)
        for kind, choices in zip(kinds, generators, strict=True):
            is_unlucky = choices.random() < 0.3
            operator = UnluckyOperator(cluster, choices) if is_unlucky else Operator(cluster)
            if choices.random() < 0.4:
                operator.use_urls(balancer.url)
                counts["rounds with a balancer"] += 1
            operator.save_backup()
            disaster = RandomDisaster(cluster, ledger, choices)
            disaster.happen(kind)
            operator.returning_machine = disaster.returning_machine
            lost = recover_and_check(disaster, operator, ledger)
            counts.update(["rounds", kind.__name__, *operator.actions()])
            counts["lost messages"] += len(lost)
        counts["acknowledged messages"] = ledger.acknowledged
    return counts


def test_seeds(tmp_path, report):
    seeds = range(FIRST_SEED, FIRST_SEED + SEEDS)
    # A round mostly waits, so several clusters run at once.
    with concurrent.futures.ThreadPoolExecutor(CLUSTERS_AT_ONCE) as pool:
        runs = {seed: pool.submit(drill, tmp_path / str(seed), seed) for seed in seeds}
    errors = {seed: error for seed, run in runs.items() if (error := run.exception())}
    counts: collections.Counter[str] = collections.Counter()
    for seed in runs.keys() - errors.keys():
        counts += runs[seed].result()
    report(f"Drill from seed {FIRST_SEED}: " + ", ".join(f"{name} {count}" for name, count in sorted(counts.items())))
    for seed, error in errors.items():
        error.add_note(f"To repeat: DRILL_SEED={seed} DRILL_SEEDS=1 DRILL_ROUNDS={ROUNDS} deploy/test drill -k seeds")
    if errors:
        raise BaseExceptionGroup("the drill failed", list(errors.values()))
