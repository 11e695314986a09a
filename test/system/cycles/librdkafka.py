"""One librdkafka producer or consumer for librdkafka.ts. Speaks JSON lines; exits when stdin closes."""

import json
import sys
import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

role, bootstrap, topic, argument, settings = sys.argv[1:]
# Connection failures are expected, so only critical messages are logged.
common = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 1000, "log_level": 2, **json.loads(settings)}


def emit(message):
    print(json.dumps(message), flush=True)


def text(data):
    return None if data is None else data.decode("latin-1")


def in_background(task):
    thread = threading.Thread(target=task, daemon=True)
    thread.start()
    return thread


def produce(timeout_ms):
    # One record per batch keeps several requests of a partition in flight.
    producer = Producer({"enable.idempotence": True, "batch.num.messages": 1, "delivery.timeout.ms": timeout_ms, **common})

    def reporter(number):
        return lambda error, sent: emit({"number": number, "offset": sent.offset(), "error": error and str(error)})

    def submit():
        for number, line in enumerate(sys.stdin):
            record = json.loads(line)
            record["headers"] = [tuple(header) for header in record["headers"]]
            producer.produce(topic, **record, on_delivery=reporter(number))

    stdin_reader = in_background(submit)
    while stdin_reader.is_alive():
        producer.poll(0.1)


def consume(partition_count):
    consumer = Consumer({**common, "group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error", "check.crcs": True})
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(partition_count)])
    stdin_reader = in_background(sys.stdin.read)
    while stdin_reader.is_alive():
        if records := [record_of(message) for message in consumer.consume(500, 0.05) if not is_failed_lookup(message)]:
            emit(records)
    consumer.close()


def is_failed_lookup(message):
    """librdkafka reports a broker's name that it could not resolve among the records, and tries another broker."""
    return message.error() is not None and message.error().code() == KafkaError._RESOLVE


def record_of(message):
    if message.error():
        raise KafkaException(message.error())
    return {
        "partition": message.partition(),
        "offset": message.offset(),
        "key": text(message.key()),
        "value": text(message.value()),
        "headers": [[key, text(value)] for key, value in message.headers() or []],
    }


{"produce": produce, "consume": consume}[role](int(argument))
