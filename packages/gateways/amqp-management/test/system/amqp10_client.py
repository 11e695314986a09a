"""Declares, publishes and consumes with RabbitMQ's AMQP 1.0 client, while the test kills its node.

Prints "ready" before the kill, waits for a line, and then prints what it saw as JSON.
"""

import json
import sys
from contextlib import suppress
from datetime import timedelta

from rabbitmq_amqp_python_client import (
    AddressHelper,
    AMQPMessagingHandler,
    Converter,
    Environment,
    ExchangeSpecification,
    ExchangeToQueueBindingSpecification,
    Message,
    OffsetSpecification,
    OutcomeState,
    QuorumQueueSpecification,
    StreamConsumerOptions,
    StreamSpecification,
)


def publish(connection, texts):
    publisher = connection.publisher(AddressHelper.exchange_address("orders", "new"))
    for text in texts:
        delivery = publisher.publish(Message(body=Converter.string_to_bytes(text)))
        assert delivery.remote_state == OutcomeState.ACCEPTED
    publisher.close()


def declare(connection):
    management = connection.management()
    management.declare_exchange(ExchangeSpecification(name="orders"))
    management.declare_queue(QuorumQueueSpecification(name="orders.work"))
    management.declare_queue(StreamSpecification(name="orders.log", max_age=timedelta(days=1)))
    for queue in ["orders.work", "orders.log"]:
        management.bind(
            ExchangeToQueueBindingSpecification(source_exchange="orders", destination_queue=queue, binding_key="new")
        )
    return management


class Enough(Exception):
    """Ends a consumer's loop."""


class Collector(AMQPMessagingHandler):
    def __init__(self, count):
        super().__init__()
        self.count = count
        self.messages = []

    def on_amqp_message(self, event):
        self.messages.append(event.message)
        self.delivery_context.accept(event)
        if len(self.messages) == self.count:
            raise Enough()


def consume(uri, queue, count, **options):
    collector = Collector(count)
    consumer = connect(uri).consumer(AddressHelper.queue_address(queue), message_handler=collector, **options)
    with suppress(Enough):
        consumer.run()
    consumer.close()
    return collector.messages


def connect(uri):
    connection = Environment(uri=uri).connection()
    connection.dial()
    return connection


first = connect(sys.argv[1])
declare(first)
publish(first, ["a", "b"])
print("ready", flush=True)
sys.stdin.readline()

second = connect(sys.argv[2])
management = declare(second)
publish(second, ["c"])
info = management.queue_info("orders.work")
work = consume(sys.argv[2], "orders.work", 3)
log = consume(sys.argv[2], "orders.log", 3, consumer_options=StreamConsumerOptions(OffsetSpecification.first))
management.delete_queue("orders.work")
second.close()
seen = {
    "queue": [info.queue_type.value, info.message_count, len(list(info.members))],
    "work": [Converter.bytes_to_string(message.body) for message in work],
    "log": [[Converter.bytes_to_string(message.body), message.annotations["x-stream-offset"]] for message in log],
}
print(json.dumps(seen))
