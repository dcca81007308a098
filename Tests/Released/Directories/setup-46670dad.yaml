# A set-up file as users of version 0.4.0 write it. make-setup applies it.
queues:
  jobs: &queue
    recipient: jobs
    removeHandled: 1d
    lease: 12h
    collapse: true
    rate: 100/s
    ratePerGroup: 500/h
  bulk: {recipient: bulk, removeHandled: 0s}
  narrowed:
    <<: *queue
    recipient: 'narrow.kept'
retention:
  maxBytes: 20GiB
rules:
  inboxes: {recipientPrefix: inbox., maxMessages: 2, whenFull: refuse}
hooks:
  gitlab:
    provider: gitlab
    recipient: deploys
    secrets: &secrets
      - file: hook.secret
  slack: {provider: slack, recipient: commands, secrets: *secrets}
recurring:
  yearly:
    cron: 30 2 L JUL *
    timeZone: Europe/Berlin
    message:
      sender: cron
      recipient: reports
      content:
        values: [no, 010, "17", !!str 18, 1.50, ~, True, Zoë, 2026-12-28]
        note: |
          two
          lines
