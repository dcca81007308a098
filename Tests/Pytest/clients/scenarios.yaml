# What every worker must do. test_scenarios.py runs each row with the Swift, Python and JavaScript workers.
#
# A scenario worker takes the arguments QUEUE CONCURRENCY GRACE_SECONDS [TIMEOUT_SECONDS]. Its handler prints
# "start NAME ATTEMPT", and then does the item of the job's `do` for that attempt, or else the last one:
#   return  returns the job's `value`
#   raise   throws an ordinary error with the text "broken NAME"
#   fail    asks for no retry, with the reason "hopeless NAME"
#   retry   asks for a retry after 0.2 s, with the reason "later NAME"
#   hold    returns `value` once a file NAME exists. If it is cancelled first, it prints "cancelled NAME" and throws.
#   quit    is like hold, but returns when it is cancelled
#   hang    never ends, and ignores a cancellation
#   echo    prints "number N" with the job's `number`
#   odd     throws what is most awkward in its language
# worker.py has further items for faults that only Python has.
#
# The worker starts once the row's `jobs` are enqueued. Each step is a method of Scenario in test_scenarios.py.
# `python` uses threads. Its variants `asyncio` and `processes` run the rows that name them in `also`. So does `command`,
# which is `tandem work` with job.py. A row with `only` runs with just those workers. With `proxy`, the worker
# reaches the node through proxy.py.
#
# A lease of 6 s and a timeout of 4 s are the shortest that let a process stall for a few seconds.

- name: a result is stored only if the sender asks
  concurrency: 4
  jobs:
    a: {value: "größe \"1\"", result: true}
    b: {result: true}
    c: {value: unwanted}
  steps:
    - results: {a: "größe \"1\"", b: null}
    - counts: {unread: 0, leased: 0}
    - stored_results: 2

- name: a delayed job has a result, or a reason
  jobs:
    a: {value: late, result: true, delay: 0.1}
    b: {do: [fail], result: true, delay: 0.1}
  steps:
    - results: {a: late}
    - failures: {b: hopeless b}

- name: an error is retried, and its text is the dead letter's reason
  also: [asyncio, processes]
  queue: {attempts: 2, backoff: []}
  jobs:
    a: {do: [raise], result: true}
    b: {do: [raise, return], value: second, result: true}
  steps:
    - failures: {a: broken a}
    - results: {b: second}
    - output: [start a 1, start a 2, start b 1, start b 2]

- name: a handler can forbid a retry, or choose its time
  queue: {backoff: [1h]}
  jobs:
    a: {do: [fail], result: true}
    b: {do: [retry, return], value: second, result: true}
  steps:
    - failures: {a: hopeless a}
    - results: {b: second}
    - output: [start a 1, start b 1, start b 2]

- name: a slow job blocks only its own slot
  concurrency: 2
  jobs: {slow: {do: [hold]}, a: {}, b: {}, c: {}, d: {}}
  steps:
    - counts: {unread: 0, leased: 1}
    - output: [start slow 1, start a 1, start b 1, start c 1, start d 1]

- name: no more jobs run than there are slots
  concurrency: 2
  queue: {lease: 6s}
  jobs: {a: {do: [hold]}, b: {do: [hold]}, c: {}}
  steps:
    - outlasts_lease: a
    - output: [start a 1, start b 1]
    - finish: b
    - output: [start a 1, start b 1, start c 1]

- &group
  name: a group stays in order
  concurrency: 4
  queue: {ordered: true}
  jobs:
    a1: {group: a, do: [hold]}
    a2: {group: a}
    b1: {group: b, do: [retry, return]}
    b2: {group: b, result: true}
  steps:
    - results: {b2: null}
    - output: [start a1 1, start b1 1, start b1 2, start b2 1]
    - finish: a1
    - counts: {unread: 0, leased: 0, waiting: 0}

- <<: *group
  name: a group stays in order although a lease could take several of its jobs
  queue: {ordered: true, maxBatchPerGroup: 10}

- name: a collapsed job does not run, and a rate holds back only its group
  queue: {collapse: true, ratePerGroup: 1/h}
  jobs: {a1: {group: a}, a2: {group: a, do: [retry]}, b: {group: b}}
  steps:
    - output: [start a2 1, start b 1]
    - counts: {unread: 0, leased: 0, waiting: 1}

- name: a lost lease cancels the handler, and frees its slot
  also: [asyncio, processes]
  queue: {lease: 6s}
  jobs: {a: {do: [hold]}, b: {}}
  steps:
    - output: [start a 1]
    - delete: a
    - output: [start a 1, cancelled a, start b 1]

- name: a stopping worker extends and finishes its job, and takes no other
  queue: {lease: 6s}
  jobs: {a: {do: [hold], value: done, result: true}, b: {}}
  steps:
    - output: [start a 1]
    - signal: SIGTERM
    - outlasts_lease: a
    - finish: a
    - exits: 0
    - results: {a: done}
    - counts: {unread: 1, leased: 0, waiting: 0}

- name: a repeated signal counts as one
  also: [asyncio, processes]
  queue: {lease: 6s}
  jobs: {a: {do: [hold], value: done, result: true}}
  steps:
    - output: [start a 1]
    - signal_twice: SIGTERM
    - outlasts_lease: a
    - finish: a
    - exits: 0
    - results: {a: done}

- name: a signal ends the worker at once if it comes a second after the first
  also: [asyncio, processes]
  grace: 600
  jobs: {a: {do: [hold]}}
  steps:
    - output: [start a 1]
    - outlasts_signals: 1
    - exits: -15

- name: after the grace period, a job is released and its attempt does not count
  also: [asyncio, processes, command]
  queue: {attempts: 2}
  grace: 0.1
  jobs: {a: {do: [hold]}}
  steps:
    - output: [start a 1]
    - signal: SIGTERM
    - exits: 0
    - output: [start a 1, cancelled a]
    - counts: {leased: 0, waiting: 1, dead: 0}
    - attempts: {a: 0}

- name: after the grace period, a job with one attempt is a dead letter
  also: [asyncio, processes, command]
  queue: {attempts: 1}
  grace: 0.1
  jobs: {a: {do: [hold]}, b: {}}
  steps:
    - output: [start a 1]
    - signal: SIGTERM
    - exits: 0
    - dead_letters: {a: the grace period ended}
    - counts: {unread: 1, leased: 0, dead: 1}

- name: a job with one attempt is released if it arrives during the stop
  also: [command]
  proxy: true
  queue: {attempts: 1}
  grace: 0
  steps:
    - stops_as_job_arrives: a
    - exits: 0
    - output: []
    - counts: {leased: 0, waiting: 1, dead: 0}

- name: a running worker follows a longer lease
  also: [command]
  queue: {lease: 6s}
  jobs: {a: {do: [hold]}, b: {do: [hold]}}
  steps:
    - output: [start a 1]
    - change: {lease: 1h}
    - leased_for: {a: [3000, 3600]}
    - finish: a
    - leased_for: {b: [3000, 3600]}
    - output: [start a 1, start b 1]

- name: a running worker follows a shorter lease
  also: [command]
  queue: {lease: 1h}
  jobs: {a: {do: [hold]}}
  steps:
    - output: [start a 1]
    - change: {lease: 6s}
    - leased_for: {a: [0, 6]}
    - outlasts_lease: a

- name: an idle worker follows the lease with at most one request per second
  also: [command]
  proxy: true
  queue: {lease: 6s}
  jobs: {a: {}}
  steps:
    - output: [start a 1]
    - change: {lease: 1h}
    - idles_until_asking_for: 3600

- name: a rejected result fails only its own job
  # The name of the result's recipient is then too long.
  name_bytes: 250
  concurrency: 4
  queue: {attempts: 1}
  jobs: {a: {}, b: {result: true}, c: {}, d: {}}
  steps:
    - counts: {unread: 0, leased: 0, dead: 1}
    - dead_letters: {b: recipient}

- name: a worker without its queue exits and says why
  queue: null
  steps:
    - exits: 1
    - errors: The consumer does not exist

- name: a handler that returns because it was cancelled has not finished its job
  only: [swift, python, asyncio, processes, javascript]
  grace: 0.1
  jobs: {a: {do: [quit], result: true}}
  steps:
    - output: [start a 1]
    - signal: SIGTERM
    - exits: 0
    - output: [start a 1, cancelled a]
    - counts: {leased: 0, waiting: 1, dead: 0}
    - stored_results: 0

- name: a timeout fails the attempt and frees the slot, whatever the handler does
  only: [python, asyncio, processes, javascript]
  queue: {attempts: 1}
  timeout: 4
  jobs: {a: {do: [hang], result: true}, b: {do: [quit], result: true}, c: {result: true}}
  steps:
    - failures: {a: timed out, b: timed out}
    - results: {c: null}

- name: an unusual error fails its attempt at once
  only: [swift, python, asyncio, processes, javascript]
  queue: {attempts: 1, lease: 1h}
  jobs: {a: {do: [odd]}, b: {result: true}}
  steps:
    - results: {b: null}
    - counts: {leased: 0, dead: 1}

- name: a large integer stays exact
  only: [swift, python, javascript]
  jobs: {a: {do: [echo], number: 3889108265204450030}}
  steps:
    - output: [start a 1, number 3889108265204450030]

- name: an integer of thousands of digits harms no other job
  only: [swift, python, javascript]
  concurrency: 3
  queue: {attempts: 1, lease: 1h}
  jobs: {a: {result: true}, b: {digits: 4400}, c: {result: true}}
  steps:
    - results: {a: null, c: null}
    - counts: {unread: 0, leased: 0}

- name: a proxy's own response is an outage
  only: [python, javascript]
  proxy: true
  steps:
    - proxy_responds: 404
    - proxy_responds: 403
    - proxy_responds: 200
    - add: {a: {result: true}}
    - results: {a: null}

- name: a proxy's own response is an outage once the URL has worked
  only: [swift]
  proxy: true
  jobs: {a: {result: true}}
  steps:
    - results: {a: null}
    - proxy_responds: 404
    - proxy_responds: 403
    - proxy_responds: 200
    - add: {b: {result: true}}
    - results: {b: null}

- name: a proxy's own response cancels no job
  only: [swift, python, javascript]
  proxy: true
  queue: {lease: 6s, backoff: [1h]}
  jobs: {a: {do: [hold], result: true}}
  steps:
    - output: [start a 1]
    - proxy_responds: 404
    - finish: a
    - results: {a: null}
    - output: [start a 1]

- name: one request extends all leases, and a lost one cancels only its job
  only: [swift, python, javascript]
  proxy: true
  concurrency: 3
  queue: {lease: 6s}
  jobs: {a: {do: [hold]}, b: {do: [hold]}, c: {do: [hold]}}
  steps:
    - extends_together: 3
    - delete: b
    - outlasts_lease: a
    - output: [start a 1, start b 1, start c 1, cancelled b]

- name: an operator's cancel frees the slot of a handler that hangs
  only: [swift, python, javascript]
  queue: {lease: 6s}
  jobs: {a: {do: [hang]}, b: {result: true}}
  steps:
    - output: [start a 1]
    - cancel: a
    - results: {b: null}

- name: the retry after a timeout starts afresh in the same worker
  also: [processes]
  concurrency: 2
  queue: {timeout: 4s, attempts: 2, backoff: []}
  jobs: {a: {do: [hold, return], value: second, result: true}}
  steps:
    - results: {a: second}
    - output: [start a 1, cancelled a, start a 2]

- name: a redrive restarts a job whose worker has not noticed its cancellation
  concurrency: 2
  queue: {lease: 1h}
  jobs: {a: {do: [hold]}}
  steps:
    - output: [start a 1]
    - cancel: a
    - redrive: a
    - output_in_order: [start a 1, cancelled a, start a 1]

- name: the retry after a timeout waits until another worker has stopped its handler
  also: [command]
  queue: {ordered: true, lease: 6s, timeout: 7s, attempts: 2, backoff: []}
  jobs: {a: {do: [hold, return]}}
  steps:
    - output: [start a 1]
    - add_workers: 1
    - output_in_order: [start a 1, cancelled a, start a 2]

- name: a crash fails only its own job
  only: [processes]
  concurrency: 2
  queue: {attempts: 1, lease: 1h}
  jobs: {a: {do: [hold], result: true}, b: {do: [crash], result: true}, c: {do: [exit], result: true}}
  steps:
    - failures: {b: killed by SIGSEGV, c: "SystemExit: 3"}
    - finish: a
    - results: {a: null}

- name: a handler that holds the GIL keeps its lease, and ends with its worker, as do its programs
  only: [processes]
  queue: {lease: 6s}
  jobs: {a: {do: [freeze]}}
  steps:
    - output: [start a 1]
    - outlasts_lease: a
    - signal: SIGKILL
    - exits: -9

- name: a child that ignores a cancellation is killed
  only: [processes]
  queue: {lease: 6s}
  grace: 0
  jobs: {a: {do: [freeze]}, b: {do: [freeze]}}
  steps:
    - output: [start a 1]
    - delete: a
    - output: [start a 1, start b 1]
    - signal: SIGTERM
    - exits: 0
    - counts: {leased: 0, waiting: 1, dead: 0}

- &leftover
  name: the program of a job that has timed out ends before the retry
  only: [processes]
  queue: {attempts: 2, backoff: []}
  timeout: 4
  jobs: {a: {do: [lock in a program, lock], result: true}}
  steps:
    - results: {a: null}
    - output: [start a 1, start a 2]

- <<: *leftover
  name: the thread of a job that has timed out ends before the retry
  jobs: {a: {do: [lock in a thread, lock], result: true}}

- name: a handler that blocks the event loop keeps its lease
  only: [swift, asyncio]
  queue: {lease: 6s}
  jobs: {a: {do: [block]}}
  steps:
    - outlasts_lease: a

- name: a running job names its worker, and an operator can cancel it
  only: [swift, python, processes, javascript]
  queue: {lease: 6s}
  jobs: {a: {do: [quit], result: true}, b: {}}
  steps:
    - output: [start a 1]
    - names_worker: a
    - cancel: a
    - output: [start a 1, cancelled a, start b 1]
    - failures: {a: cancelled}

- name: a failed attempt has its traceback
  only: [swift, python, processes, javascript]
  queue: {attempts: 1}
  jobs: {a: {do: [raise]}}
  steps:
    - counts: {dead: 1}
    - details: {a: broken a}

- name: the queue's timeout cancels the handler
  only: [swift, python, javascript]
  queue: {lease: 1h, timeout: 4s, attempts: 1}
  jobs: {a: {do: [hold], result: true}, b: {}}
  steps:
    - failures: {a: timed out}
    - output: [start a 1, cancelled a, start b 1]
