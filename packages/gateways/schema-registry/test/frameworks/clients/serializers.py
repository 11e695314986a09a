"""Writes values with confluent-kafka's serializers through one client, and reads them through another."""

import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.api.service_pb2 import Service
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.rpc.status_pb2 import Status

writer, reader = (SchemaRegistryClient({"url": url}) for url in [sys.argv[1]] * 2)


def round_trip(topic, serializer, deserializer, value):
    context = SerializationContext(topic, MessageField.VALUE)
    assert deserializer(serializer(value, context), context) == value
    print(topic)


def order(id_type):
    return json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": id_type}]})


round_trip("avro", AvroSerializer(writer, order("int")), AvroDeserializer(reader), {"id": 7})
existing = {"auto.register.schemas": False, "normalize.schemas": True}
round_trip("avro", AvroSerializer(reader, order("int"), conf=existing), AvroDeserializer(writer), {"id": 8})

document = json.dumps({"title": "Order", "type": "object", "properties": {"id": {"type": "integer"}}})
round_trip("json", JSONSerializer(document, writer), JSONDeserializer(None, schema_registry_client=reader), {"id": 7})

# Service imports many files, which the serializer registers as references.
for topic, value in [("status", Status(code=5)), ("service", Service(name="shop", apis=[{"name": "a"}]))]:
    for conf in [{}, {"auto.register.schemas": False}, {"auto.register.schemas": False, "use.latest.version": True}]:
        serializer = ProtobufSerializer(type(value), writer, conf)
        round_trip(topic, serializer, ProtobufDeserializer(type(value), {}, reader), value)

# protoc puts a map's entry before the messages that follow it, and the serializer looks that descriptor up.
sale = 'syntax = "proto3"; message Sale { map<string, string> tags = 1; message Paid { string payer = 1; } }'
# A client that has registered the text would take it from its cache for a descriptor.
SchemaRegistryClient({"url": sys.argv[1]}).register_schema("sale-value", Schema(sale, "PROTOBUF"))
key, value, payer = (
    {"name": name, "number": number, "label": 1, "type": 9} for name, number in [("key", 1), ("value", 2), ("payer", 1)]
)
tags = {"name": "tags", "number": 1, "label": 3, "type": 11, "type_name": ".Sale.TagsEntry"}
nested = [{"name": "TagsEntry", "field": [key, value], "options": {"map_entry": True}}, {"name": "Paid", "field": [payer]}]
message = {"name": "Sale", "field": [tags], "nested_type": nested}
file = descriptor_pb2.FileDescriptorProto(name="sale.proto", syntax="proto3", message_type=[message])
pool = descriptor_pool.DescriptorPool()
pool.AddSerializedFile(file.SerializeToString())
Paid = message_factory.GetMessageClass(pool.FindMessageTypeByName("Sale.Paid"))
serializer = ProtobufSerializer(Paid, reader, {"auto.register.schemas": False})
round_trip("sale", serializer, ProtobufDeserializer(Paid, {}, writer), Paid(payer="al"))

try:
    writer.register_schema("avro-value", Schema(order("string"), "AVRO"))
except SchemaRegistryError as error:
    print(error.error_code)
