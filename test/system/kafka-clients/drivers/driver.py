"""Runs confluent-kafka operations for remote.ts. The argument is the bootstrap address."""

import json
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import cache

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaException, Producer, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic

TIMEOUT_S = 90
BOOTSTRAP = {"bootstrap.servers": sys.argv[1]}
producers = {}
members = {}


def to_bytes(text):
    return None if text is None else text.encode("latin1")


def to_text(data):
    return None if data is None else data.decode("latin1")


def to_record(message):
    if message is None:
        raise TimeoutError("no record arrived")
    if message.error():
        raise KafkaException(message.error())
    return {
        "offset": message.offset(),
        "timestamp": message.timestamp()[1],
        "key": to_text(message.key()),
        "value": to_text(message.value()),
        "headers": [(name, to_text(value)) for name, value in message.headers() or []],
    }


def client_config(config):
    """Turns the test's own property test.token into an OAUTHBEARER callback."""
    token = config.pop("test.token", None)
    callback = {} if token is None else {"oauth_cb": lambda _: (token, time.time() + 3600)}
    return BOOTSTRAP | config | callback


def standalone_consumer():
    return closing(Consumer(BOOTSTRAP | {"group.id": "standalone", "enable.auto.commit": False, "check.crcs": True}))


@cache
def admin():
    return AdminClient(BOOTSTRAP)


def only_result(futures):
    (future,) = futures.values()
    return future.result(TIMEOUT_S)


class Member:
    """Polls on its own thread until is_closing is set."""

    def __init__(self, topic, config):
        self.partitions = []
        self.values = []
        self.is_closing = False
        self.loop = ThreadPoolExecutor().submit(self.run, topic, config)

    def run(self, topic, config):
        with closing(Consumer(client_config(config))) as consumer:
            consumer.subscribe([topic])
            while not self.is_closing:
                message = consumer.poll(0.05)
                if message is not None:
                    self.values.append(to_record(message)["value"])
                self.partitions = [assigned.partition for assigned in consumer.assignment()]


class Operations:
    def open_producer(self, name, config):
        producers[name] = Producer(client_config(config))

    def first_error(self, config):
        errors = []
        producer = Producer(client_config(config) | {"error_cb": errors.append, "enable.sparse.connections": False})
        deadline = time.monotonic() + TIMEOUT_S
        while not errors and time.monotonic() < deadline:
            producer.poll(0.05)
        return errors[0].str()

    def send(self, name, topic, records):
        errors = []
        for record in records:
            producers[name].produce(
                topic,
                partition=0,
                key=to_bytes(record["key"]),
                value=to_bytes(record["value"]),
                headers=[(header, to_bytes(value)) for header, value in record["headers"]],
                timestamp=record["timestamp"],
                on_delivery=lambda error, _: errors.append(error),
            )
        if producers[name].flush(TIMEOUT_S) > 0:
            raise TimeoutError("records are still unacknowledged")
        for error in filter(None, errors):
            raise KafkaException(error)

    def close_producer(self, name):
        del producers[name]

    def init_transactions(self, name):
        producers[name].init_transactions(TIMEOUT_S)

    def begin(self, name):
        producers[name].begin_transaction()

    def send_offset(self, name, group, topic, offset):
        with closing(Consumer(BOOTSTRAP | {"group.id": group})) as consumer:
            producers[name].send_offsets_to_transaction([TopicPartition(topic, 0, offset)], consumer.consumer_group_metadata(), TIMEOUT_S)

    def commit(self, name):
        producers[name].commit_transaction(TIMEOUT_S)

    def abort(self, name):
        producers[name].abort_transaction(TIMEOUT_S)

    def read(self, topic, offset, count):
        with standalone_consumer() as consumer:
            consumer.assign([TopicPartition(topic, 0, offset)])
            return [to_record(consumer.poll(TIMEOUT_S)) for _ in range(count)]

    def offset_for_time(self, topic, timestamp):
        with standalone_consumer() as consumer:
            return consumer.offsets_for_times([TopicPartition(topic, 0, timestamp)], TIMEOUT_S)[0].offset

    def join(self, name, topic, config):
        members[name] = Member(topic, config)

    def state(self, name):
        member = members[name]
        if member.loop.done():
            member.loop.result()
        return {"partitions": member.partitions, "values": list(member.values)}

    def leave(self, name):
        members[name].is_closing = True
        members[name].loop.result(TIMEOUT_S)

    def create_topic(self, topic, partitions):
        only_result(admin().create_topics([NewTopic(topic, partitions)]))

    def create_partitions(self, topic, partitions):
        only_result(admin().create_partitions([NewPartitions(topic, partitions)]))

    def count_replicas(self, topic):
        return [len(partition.replicas) for partition in only_result(admin().describe_topics(TopicCollection([topic]))).partitions]

    def set_config(self, topic, name, value):
        entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        only_result(admin().incremental_alter_configs([ConfigResource("topic", topic, incremental_configs=[entry])]))

    def get_config(self, topic, name):
        return only_result(admin().describe_configs([ConfigResource("topic", topic)]))[name].value

    def delete_records(self, topic, before):
        return only_result(admin().delete_records([TopicPartition(topic, 0, before)])).low_watermark

    def delete_topic(self, topic):
        only_result(admin().delete_topics([topic]))

    def list_groups(self):
        return [group.group_id for group in admin().list_consumer_groups().result(TIMEOUT_S).valid]

    def describe_group(self, group):
        description = only_result(admin().describe_consumer_groups([group]))
        assignments = [[owned.partition for owned in member.assignment.topic_partitions] for member in description.members]
        return {"type": description.type.name, "state": description.state.name, "assignments": assignments}

    def set_offset(self, group, topic, offset):
        only_result(admin().alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, offset)])]))

    def delete_group(self, group):
        only_result(admin().delete_consumer_groups([group]))


for line in sys.stdin.buffer:
    request = json.loads(line)
    try:
        response = {"result": getattr(Operations(), request["op"])(**request["args"])}
    except Exception:
        response = {"error": traceback.format_exc()}
    print(json.dumps(response), flush=True)
