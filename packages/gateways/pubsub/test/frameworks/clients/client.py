"""Google's Python client, configured only by PUBSUB_EMULATOR_HOST. Prints what it observed as JSON."""

import json
import queue
from concurrent.futures import wait

from google.api_core import exceptions
from google.cloud import pubsub_v1

publisher = pubsub_v1.PublisherClient(publisher_options=pubsub_v1.types.PublisherOptions(enable_message_ordering=True))
subscriber = pubsub_v1.SubscriberClient()
topic = publisher.topic_path("python", "python-orders")
ordered, strict = (subscriber.subscription_path("python", name) for name in ("ordered", "strict"))
observed = {}

publisher.create_topic(name=topic)
subscriber.create_subscription({"name": ordered, "topic": topic, "enable_message_ordering": True})
subscriber.create_subscription(
    {"name": strict, "topic": topic, "enable_exactly_once_delivery": True, "filter": 'attributes.number = "7"'}
)
wait([publisher.publish(topic, b"%d" % n, ordering_key="k", number=str(n)) for n in range(200)])

received = queue.Queue()


def on_message(message):
    received.put(int(message.data))
    message.ack()


stream = subscriber.subscribe(ordered, on_message, flow_control=pubsub_v1.types.FlowControl(max_messages=30))
observed["inOrder"] = [received.get(timeout=60) for _ in range(200)] == list(range(200))
stream.cancel()
stream.result()

(first,) = subscriber.pull(subscription=strict, max_messages=10).received_messages
observed["filtered"] = first.message.data.decode()
subscriber.modify_ack_deadline(subscription=strict, ack_ids=[first.ack_id], ack_deadline_seconds=0)
(second,) = subscriber.pull(subscription=strict, max_messages=10).received_messages
try:
    subscriber.acknowledge(subscription=strict, ack_ids=[first.ack_id])
except exceptions.InvalidArgument as error:
    observed["staleAck"] = error.metadata[first.ack_id]

subscriber.modify_ack_deadline(subscription=strict, ack_ids=[second.ack_id], ack_deadline_seconds=0)
stream = subscriber.subscribe(strict, lambda message: received.put(message.ack_with_response()))
observed["ack"] = received.get(timeout=60).result(timeout=60).name
stream.cancel()
stream.result()

observed["subscriptions"] = len(list(publisher.list_topic_subscriptions({"topic": topic, "page_size": 1})))
print(json.dumps(observed))
