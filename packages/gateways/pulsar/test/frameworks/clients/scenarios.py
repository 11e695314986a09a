# Scenarios for Pulsar's Python client, which wraps the C++ one. Each prints what it has observed.
# The argument is a node's address.

import sys

import pulsar
from pulsar.schema import AvroSchema, Integer, Record

client = pulsar.Client(f"pulsar://{sys.argv[1]}", logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))
wait_ms = 30_000


def subscribe(topic, **options):
    return client.subscribe(topic, "s", consumer_type=pulsar.ConsumerType.Shared, **options)


def batches(topic):
    consumer = subscribe(topic)
    values = []
    for codec in pulsar.CompressionType.__members__.values():
        producer = client.create_producer(topic, compression_type=codec, batching_enabled=True)
        for value in [b"a", b"b"]:
            producer.send_async(value + b" " * 10_000, lambda *_: None, partition_key="k", properties={"p": "q"})
        producer.flush()
        for _ in range(2):
            message = consumer.receive(wait_ms)
            values.append(message.data().decode().strip() + message.partition_key() + message.properties()["p"])
            consumer.acknowledge(message)
    reader = client.create_reader(topic, pulsar.MessageId.earliest)
    count = 0
    while reader.has_message_available():
        reader.read_next(wait_ms)
        count += 1
    return sorted(set(values)), count


def dead_letters(topic):
    policy = pulsar.ConsumerDeadLetterPolicy(max_redeliver_count=1, dead_letter_topic=f"{topic}-dead")
    dead = subscribe(f"{topic}-dead")
    consumer = subscribe(topic, dead_letter_policy=policy, negative_ack_redelivery_delay_ms=100)
    client.create_producer(topic).send(b"poison")
    counts = []
    for _ in range(2):
        message = consumer.receive(wait_ms)
        counts.append(message.redelivery_count())
        consumer.negative_acknowledge(message)
    return counts, dead.receive(wait_ms).data()


def chunking(topic):
    consumer = subscribe(topic)
    value = b"0123456789a" * 1_100_000
    client.create_producer(topic, chunking_enabled=True).send(value)
    return consumer.receive(wait_ms).data() == value


def seek(topic):
    consumer = client.subscribe(topic, "s")
    producer = client.create_producer(topic)
    sent = producer.send(b"a")
    message = consumer.receive(wait_ms)
    consumer.acknowledge_cumulative(message)
    consumer.seek(pulsar.MessageId.earliest)
    return sent.entry_id() == message.message_id().entry_id(), consumer.receive(wait_ms).data()


class Order(Record):
    id = Integer()


def schemas(topic):
    consumer = subscribe(topic, schema=AvroSchema(Order))
    client.create_producer(topic, schema=AvroSchema(Order)).send(Order(id=7))
    return consumer.receive(wait_ms).value().id


for scenario in [batches, dead_letters, chunking, seek, schemas]:
    print("scenario", scenario.__name__, scenario(f"python-{scenario.__name__}"), flush=True)
client.close()
