"""A peer of test_message_indexes.py, with the Protobuf serializer and deserializer of confluent-kafka."""
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from ledger_pb2 import Ledger

URL, TOPIC, ACTION, *ITEMS = sys.argv[1:]
CLIENT = SchemaRegistryClient({"url": URL})
CONTEXT = SerializationContext(TOPIC, MessageField.VALUE)


def print_message_name(_context, name):
    """The deserializer always returns its own class, and shows the writer's message only to the subject name strategy."""
    if name is not None:
        print(name)


for item in ITEMS:
    if ACTION == "read":
        ProtobufDeserializer(Ledger.Paid, {"subject.name.strategy": print_message_name}, CLIENT)(bytes.fromhex(item), CONTEXT)
    else:
        kind = getattr(Ledger, item.split(".")[-1])
        config = {"auto.register.schemas": ACTION != "look-up", "normalize.schemas": ACTION == "normalize"}
        print(ProtobufSerializer(kind, CLIENT, config)(kind(**{kind.__name__.lower(): 5}), CONTEXT).hex())
