"""One seeded disaster after another. A seed fixes the choices, but not their timing."""

import collections
import concurrent.futures
import os
import random
import time

from disasters import KINDS, RandomDisaster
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
    with cluster_under_traffic(directory, SHAPES[seed % len(SHAPES)], is_secured=seed % 3 == 0) as (cluster, ledger):
        for number in range(ROUNDS):
            # Each round has its own generator, so the timing of one does not change the choices of the next.
            choices = random.Random(f"{seed} {number}")
            # A few consecutive seeds cover every kind in their first rounds.
            kind = choices.choice(KINDS) if number else KINDS[seed % len(KINDS)]
            is_unlucky = choices.random() < 0.3
            operator = UnluckyOperator(cluster, choices) if is_unlucky else Operator(cluster)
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
