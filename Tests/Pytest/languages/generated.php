<?php
// The steps of generated.go with the generated PHP client. Arguments: URL TOKEN CA_FILE

use OpenAPI\Client\{Api, ApiException, Configuration, Model};

// With Debian's Guzzle and this loader, the test needs no Composer repository.
require 'GuzzleHttp/autoload.php';
spl_autoload_register(function ($class) {
    $file = strtr($class, ['OpenAPI\\Client' => 'tandem/lib', '\\' => '/']) . '.php';
    if (is_file($file)) {
        require $file;
    }
});

function draft($recipient, $content, ...$fields)
{
    return new Model\Draft(['sender' => 'alice', 'recipient' => $recipient, 'content' => $content] + $fields);
}

Configuration::getDefaultConfiguration()->setBooleanFormatForQueryString('string');
$configuration = (new Configuration())->setHost($argv[1])->setAccessToken($argv[2]);
$http = new GuzzleHttp\Client(['verify' => $argv[3]]);
$messages = new Api\MessagesApi($http, $configuration);
$queues = new Api\ConsumersApi($http, $configuration);
$seen = [];

$first = $messages->sendMessage(draft('bob', 'one'), idempotency_key: 'first');
$messages->cancelScheduled($messages->sendMessage(draft('bob', 'late', deliver: '1h'))->getScheduled());
$batch = $messages->sendBatch([draft('bob', 'two'), draft('bob', 'three')]);
$seen['ids'] = [$messages->receiveMessage($first->getId())->getId(), $batch[0]->getId(), $batch[1]->getId()];
$page = $messages->receiveMessages(recipient: ['bob'], after: (string) $first->getId(), skip_gaps: true);
$seen['after'] = array_map(fn ($message) => $message->getContent(), $page->getMessages());
$messages->deleteMessage($batch[1]->getId());
$seen['since'] = count($messages->receiveMessages(recipient: ['bob'], since: '10m')->getMessages());
$seen['members'] = count((new Api\OperationApi($http, $configuration))->getStatus()->getMembers());

$queues->setConsumer('jobs', new Model\ConsumerSettings(['recipient' => 'jobs']));
$seen['queue'] = $queues->changeConsumer('jobs', new Model\ConsumerPatch(['lease' => '1m']))->getRecipient();
$messages->sendMessage(draft('jobs', ['photo' => PHP_INT_MAX]));
[$job] = $queues->lease('jobs', wait: '20s')->getDeliveries();
$seen['content'] = $job->getMessage()->getContent();
$queues->reject('jobs', new Model\NackRequest(['leases' => [$job->getLease()], 'delay' => '0s']));
[$job] = $queues->lease('jobs', wait: '20s')->getDeliveries();
$seen['attempt'] = $job->getAttempt();
$leases = ['leases' => [$job->getLease()]];
$queues->extend('jobs', new Model\ExtendRequest($leases));
$queues->acknowledge('jobs', new Model\AckRequest($leases + ['send' => [draft('results', 20240917)]]));
try {
    $queues->acknowledge('jobs', new Model\AckRequest($leases));
} catch (ApiException $error) {
    if ($error->getCode() !== 204) {
        throw $error;
    }
}
$seen['state'] = $queues->getJob('jobs', $job->getMessage()->getId())->getState();
$queues->seek('jobs', new Model\SeekRequest(['after' => 'latest']));
$queues->removeConsumer('jobs');

try {
    $messages->sendMessage(draft('bob', 'other'), idempotency_key: 'first');
} catch (ApiException $error) {
    $seen['problem'] = [$error->getResponseObject()->getType(), $error->getResponseObject()->getOutcome()];
}
echo json_encode($seen);
