// Uses the generated Java client, and prints what it observes as one JSON object. Usage: Generated URL TOKEN

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.*;
import org.openapitools.client.api.ConsumersApi.*;
import org.openapitools.client.api.MessagesApi.*;
import org.openapitools.client.model.*;

public class Generated {
    static final ApiClient client = new ApiClient();
    static final Map<String, Object> seen = new HashMap<>();

    static Draft draft(String recipient, Object content) {
        return new Draft().sender("alice").recipient(recipient).content(content);
    }

    static Receipt send(Draft draft, String key) throws ApiException {
        var request = APISendMessageRequest.newBuilder().draft(draft).idempotencyKey(key);
        return new MessagesApi(client).sendMessage(request.build());
    }

    static void useMessages() throws ApiException {
        var messages = new MessagesApi(client);
        var first = send(draft("bob", "one"), "first");
        var scheduled = send(draft("bob", "late").deliver("1h"), null);
        messages.cancelScheduled(scheduled.getScheduled(), null);
        var drafts = List.of(draft("bob", "two"), draft("bob", "three"));
        var batch = messages.sendBatch(APISendBatchRequest.newBuilder().draft(drafts).build());
        seen.put("ids", List.of(first.getId(), batch.get(0).getId(), batch.get(1).getId()));
        var later = APIReceiveMessagesRequest.newBuilder().recipient(List.of("bob")).after(first.getId().toString());
        var page = messages.receiveMessages(later.build()).getMessages();
        seen.put("after", page.stream().map(EmbeddedMessage::getContent).toList());
        messages.deleteMessage(batch.get(1).getId(), null);
        var recent = APIReceiveMessagesRequest.newBuilder().recipient(List.of("bob")).since("10m");
        seen.put("since", messages.receiveMessages(recent.build()).getMessages().size());
    }

    static void useAQueue() throws ApiException {
        var queues = new ConsumersApi(client);
        seen.put("queue", queues.setConsumer("jobs", new ConsumerSettings().recipient("jobs"), null).getName());
        send(draft("jobs", Map.of("photo", Long.MAX_VALUE)), null);
        var lease = APILeaseRequest.newBuilder().name("jobs").waitTime("20s").build();
        var job = queues.lease(lease).getDeliveries().get(0);
        seen.put("content", job.getMessage().getContent());
        queues.reject("jobs", new NackRequest().addLeasesItem(job.getLease()).delay("0s"), null);
        job = queues.lease(lease).getDeliveries().get(0);
        seen.put("attempt", job.getAttempt());
        var ack = new AckRequest().addLeasesItem(job.getLease()).addSendItem(draft("results", 20240917));
        queues.acknowledge(APIAcknowledgeRequest.newBuilder().name("jobs").ackRequest(ack).build());
        queues.acknowledge(APIAcknowledgeRequest.newBuilder().name("jobs").ackRequest(ack.send(null)).build());
        seen.put("state", queues.getJob("jobs", job.getMessage().getId(), null, null).getState());
        queues.seek("jobs", new SeekRequest().after("latest"), null);
        queues.removeConsumer("jobs", null);
    }

    public static void main(String[] words) throws Exception {
        client.updateBaseUri(words[0]);
        client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + words[1]));
        useMessages();
        useAQueue();
        seen.put("members", new OperationApi(client).getStatus((String) null).getMembers().size());
        try {
            send(draft("bob", "other"), "first");
        } catch (ApiException error) {
            var problem = client.getObjectMapper().readValue(error.getResponseBody(), Problem.class);
            seen.put("problem", List.of(problem.getType().toString(), problem.getOutcome()));
        }
        System.out.println(client.getObjectMapper().writeValueAsString(seen));
    }
}
