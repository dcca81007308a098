version: 2
queues:
  mail:
    attempts: 3
    backoff: [1s]
  reports: {}
recurring:
  nightly:
    cron: 30 2 * * *
    timeZone: Europe/Berlin
    message: {sender: cron, recipient: reports, content: signups}
