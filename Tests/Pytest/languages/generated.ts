// The steps of generated.go with the generated TypeScript client. Arguments: URL TOKEN
import { Configuration, ConsumersApi, Draft, MessagesApi, OperationApi, ResponseError } from "./tandem"

declare const process: { argv: string[] }

function draft(recipient: string, content: unknown): Draft {
  return { sender: "alice", recipient, content }
}

async function main(configuration: Configuration) {
  const messages = new MessagesApi(configuration)
  const queues = new ConsumersApi(configuration)
  const seen: Record<string, unknown> = {}

  const first = await messages.sendMessage({ draft: draft("bob", "one"), idempotencyKey: "first" })
  const late = await messages.sendMessage({ draft: { ...draft("bob", "late"), deliver: "1h" } })
  await messages.cancelScheduled({ id: late.scheduled! })
  const batch = await messages.sendBatch({ draft: [draft("bob", "two"), draft("bob", "three")] })
  seen.ids = [first.id, batch[0].id, batch[1].id]
  const page = await messages.receiveMessages({ recipient: ["bob"], after: String(first.id) })
  seen.after = page.messages.map((message) => message.content)
  await messages.deleteMessage({ id: batch[1].id! })
  seen.since = (await messages.receiveMessages({ recipient: ["bob"], since: "10m" })).messages.length
  seen.members = (await new OperationApi(configuration).getStatus()).members.length

  const name = "jobs"
  await queues.setConsumer({ name, consumerSettings: { recipient: "jobs" } })
  seen.queue = (await queues.changeConsumer({ name, consumerPatch: { lease: "1m" } })).recipient
  await messages.sendMessage({ draft: draft("jobs", { photo: Number.MAX_SAFE_INTEGER }) })
  const [failed] = (await queues.lease({ name, wait: "20s" })).deliveries
  seen.content = failed.message.content
  await queues.reject({ name, nackRequest: { leases: [failed.lease], delay: "0s" } })
  const [job] = (await queues.lease({ name, wait: "20s" })).deliveries
  seen.attempt = job.attempt
  const leases = [job.lease]
  await queues.extend({ name, extendRequest: { leases } })
  await queues.acknowledge({ name, ackRequest: { leases, send: [draft("results", 20240917)] } })
  await queues.acknowledge({ name, ackRequest: { leases } })
  seen.state = (await queues.getJob({ name, id: job.message.id })).state
  await queues.seek({ name, seekRequest: { after: "latest" } })
  await queues.removeConsumer({ name })

  try {
    await messages.sendMessage({ draft: draft("bob", "other"), idempotencyKey: "first" })
  } catch (error) {
    const problem = await (error as ResponseError).response.json()
    seen.problem = [problem.type, problem.outcome]
  }
  console.log(JSON.stringify(seen))
}

main(new Configuration({ basePath: process.argv[2], accessToken: process.argv[3] }))
