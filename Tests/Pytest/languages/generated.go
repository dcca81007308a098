// Uses the generated Go client, and prints what it observes as one JSON object. Usage: generated URL TOKEN
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"

	"shop/tandem"
)

func must[Value any](value Value, response *http.Response, err error) Value {
	done(response, err)
	return value
}

func done(_ *http.Response, err error) {
	var failure *tandem.GenericOpenAPIError
	if errors.As(err, &failure) {
		panic(fmt.Sprintf("%v: %s", err, failure.Body()))
	}
	if err != nil {
		panic(err)
	}
}

func draft(recipient, content string) tandem.Draft {
	return *tandem.NewDraft("alice", recipient, json.RawMessage(content))
}

func main() {
	configuration := tandem.NewConfiguration()
	configuration.Servers = tandem.ServerConfigurations{{URL: os.Args[1]}}
	client := tandem.NewAPIClient(configuration)
	ctx := context.WithValue(context.Background(), tandem.ContextAccessToken, os.Args[2])
	messages, queues := client.MessagesAPI, client.ConsumersAPI
	seen := map[string]any{}

	first := must(messages.SendMessage(ctx).Draft(draft("bob", `"one"`)).IdempotencyKey("first").Execute())
	late := draft("bob", `"late"`)
	late.SetDeliver("1h")
	scheduled := must(messages.SendMessage(ctx).Draft(late).Execute())
	done(messages.CancelScheduled(ctx, scheduled.GetScheduled()).Execute())
	drafts := []tandem.Draft{draft("bob", `"two"`), draft("bob", `"three"`)}
	batch := must(messages.SendBatch(ctx).Draft(drafts).Execute())
	seen["ids"] = []int64{first.GetId(), batch[0].GetId(), batch[1].GetId()}
	page := must(messages.ReceiveMessages(ctx).Recipient([]string{"bob"}).After(fmt.Sprint(first.GetId())).Execute())
	seen["after"] = []json.RawMessage{page.Messages[0].Content, page.Messages[1].Content}
	done(messages.DeleteMessage(ctx, batch[1].GetId()).Execute())
	seen["since"] = len(must(messages.ReceiveMessages(ctx).Recipient([]string{"bob"}).Since("10m").Execute()).Messages)
	seen["members"] = len(must(client.OperationAPI.GetStatus(ctx).Execute()).Members)

	settings := tandem.ConsumerSettings{Recipient: tandem.PtrString("jobs")}
	seen["queue"] = must(queues.SetConsumer(ctx, "jobs").ConsumerSettings(settings).Execute()).Name
	must(messages.SendMessage(ctx).Draft(draft("jobs", `{"photo":9223372036854775807}`)).Execute())
	job := must(queues.Lease(ctx, "jobs").Wait("20s").Execute()).Deliveries[0]
	seen["content"] = job.Message.Content
	nack := tandem.NackRequest{Leases: []string{job.Lease}, Delay: tandem.PtrString("0s")}
	done(queues.Reject(ctx, "jobs").NackRequest(nack).Execute())
	job = must(queues.Lease(ctx, "jobs").Wait("20s").Execute()).Deliveries[0]
	seen["attempt"] = job.Attempt
	ack := tandem.AckRequest{Leases: []string{job.Lease}, Send: []tandem.Draft{draft("results", "20240917")}}
	must(queues.Acknowledge(ctx, "jobs").AckRequest(ack).Execute())
	must(queues.Acknowledge(ctx, "jobs").AckRequest(tandem.AckRequest{Leases: ack.Leases}).Execute())
	seen["state"] = must(queues.GetJob(ctx, "jobs", job.Message.Id).Execute()).State
	done(queues.Seek(ctx, "jobs").SeekRequest(*tandem.NewSeekRequest(json.RawMessage(`"latest"`))).Execute())
	done(queues.RemoveConsumer(ctx, "jobs").Execute())

	_, _, err := messages.SendMessage(ctx).Draft(draft("bob", `"other"`)).IdempotencyKey("first").Execute()
	problem := err.(*tandem.GenericOpenAPIError).Model().(tandem.Problem)
	seen["problem"] = []string{problem.Type, problem.GetOutcome()}
	done(nil, json.NewEncoder(os.Stdout).Encode(seen))
}
