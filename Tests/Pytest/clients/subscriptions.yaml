# What every subscription must do. test_subscription_scenarios.py runs each row with the Swift, Python (blocking and
# asyncio) and JavaScript subscribers.
#
# A subscriber takes the arguments RECIPIENT AFTER TIMEOUT_SECONDS [KEEP_ALIVE_SECONDS]. If the file `token` exists, its
# token provider reads that file. It prints one line for each event:
#   online           it has its position: at first, and after each outage
#   offline          an outage has begun
#   message CONTENT
#   gap THROUGH      the messages up to this ID were removed
#   token failed     the file has the text "fail", so the provider throws an ordinary error
#   rejected NAME    it has ended with this problem, and exits with 1
#   cancelled        it has ended after SIGTERM, and exits with 0
#
# The subscriber reaches the node through `links` relays (link.py), by default one. `node` is `plain` (the default),
# `secured`, `own` for a row that changes its node, or `backup` for one that stops its peers. A row with `only` runs
# with just those subscribers. Each step is a method of Scenario in the runner.

- name: stored and new messages arrive once and in order
  steps:
    - send: [a, b]
    - start: {}
    - state: online
    - send: [c]
    - receives: [a, b, c]
    - cut: all
    - send: [d]
    - restore: all
    - send: [e]
    - receives: [d, e]
    - cancel: {}

- name: the position of latest is fixed once it is online
  steps:
    - send: [old]
    - start: {after: latest}
    - state: online
    - cut: all
    - send: [missed]
    - restore: all
    - receives: [missed]

- name: a response that arrives as its probe times out leaves no watcher
  links: 2
  steps:
    - silence: first
    - start: {timeout: 15}
    - requested: first
    - pause: 2.25
    - restore: first
    - send: [a]
    - receives: [a]
    - idles: {seconds: 3}
    - send: [b]
    - receives: [b]
    - cancel: {}

- name: it continues after token fetches fail
  node: secured
  steps:
    - token: new
    - start: {}
    - send: [a]
    - receives: [a]
    - token: fail
    - revoke: {}
    - token_failures: 2
    - state: offline
    - send: [b]
    - token: new
    - receives: [b]
    - state: online

- name: it backs off while token fetches fail
  node: secured
  steps:
    - token: fail
    - start: {}
    # The four pauses last 7.5 s, less a jitter of up to a quarter.
    - token_failures_take: {count: 5, seconds: 5.6}
    - token: new
    - send: [a]
    - receives: [a]

- name: it starts although the first token fetch fails
  node: secured
  steps:
    - token: fail
    - start: {}
    - token_failures: 1
    - token: new
    - send: [a]
    - receives: [a]

- name: it tries again after it was suspended during a reconnect
  steps:
    - start: {}
    - state: online
    - cut: all
    - pause: 0.5
    - signal: SIGSTOP
    - restore: all
    - send: [a]
    - pause: 3
    - signal: SIGCONT
    - receives: [a]
    - state: online

- name: a silent link is offline long before a fixed keep-alive is missed, and then resumes
  steps:
    - start: {timeout: 15}
    - send: [a]
    - receives: [a]
    - streams: {}
    - silence: all
    - state_within: {state: offline, seconds: 14}
    - send: [b]
    - restore: all
    - receives: [b]
    - state: online

- name: it leaves a silent link for another one
  links: 2
  steps:
    - start: {timeout: 15}
    - streams: {}
    - silence: streaming
    - send: [a]
    - receives: [a]
    - state: online

- name: it starts offline, and outlasts outages that are longer than the timeout
  steps:
    - cut: all
    - start: {timeout: 1}
    - state: offline
    - restore: all
    - state: online
    - cut: all
    - state: offline
    - pause: 2
    - send: [a]
    - restore: all
    - receives: [a]
    - state: online
    - cut: all
    - state: offline
    - cancel: {}

- name: an idle subscription makes no request
  links: 2
  steps:
    - start: {timeout: 15}
    - idles: {seconds: 6, has_keep_alives: true}
    - send: [a]
    - receives: [a]

- name: with a long keep-alive, an idle subscription gets no bytes either
  links: 2
  steps:
    - start: {timeout: 15, keep_alive: 60}
    - send: [a]
    - receives: [a]
    - idles: {seconds: 6, has_keep_alives: false}
    - send: [b]
    - receives: [b]

- name: a node does not look silent if a proxy removes the interval
  link: {hides_keep_alive: true}
  steps:
    - start: {timeout: 15}
    - stays_online: 6
    - send: [a]
    - receives: [a]

- name: it works through a proxy that buffers streams
  only: [python, asyncio]
  link: {buffers_streams: true}
  steps:
    - start: {timeout: 15}
    - stays_online: 1
    - send: [a]
    - receives: [a]
    - send: [b]
    - receives: [b]

- name: it reports a gap, and continues
  node: own
  steps:
    - start: {}
    - send: [a]
    - receives: [a]
    - streams: {}
    - cut: all
    - send: [b, c, d]
    - keep_only: d
    - restore: all
    - gap_through: c
    - receives: [d]
    - send: [e]
    - receives: [e]

- name: it continues with a new token after a revocation, and ends without one
  node: secured
  steps:
    - token: new
    - start: {timeout: 15}
    - send: [a]
    - receives: [a]
    - revoke: {}
    - token: new
    - send: [b]
    - receives: [b]
    - revoke: {}
    - rejected: token-revoked

- name: it ends at a restored cluster, which has another history
  node: own
  steps:
    - send: [a]
    - back_up: {}
    - start: {}
    - send: [b]
    - receives: [a, b]
    - cut: all
    - restore_backup: {}
    - send: [c, d, e, f, g]
    - restore: all
    - rejected: another-cluster

- name: it outlasts the loss of a majority, and gets no deleted message
  node: backup
  steps:
    - send: [gone]
    - miss_deletion: gone
    - start: {}
    - state: offline
    - majority: true
    - send: [first]
    - receives: [first]
    - majority: false
    - state: offline
    - majority: true
    - send: [second]
    - receives: [second]
    - state: online
