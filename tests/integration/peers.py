"""Speaks to the peer port of a test broker as another broker would."""
from messages import Reader, read_struct, schema, section


def greet(client, **hello):
    """Sends PeerHello. Returns the response, and the profile that follows it."""
    client.post("peer_hello", 0, **{"shard_count": 1, **hello})
    reader = Reader(client.read_frame()[4:])
    return (read_struct(reader, section(schema("peer_hello"), "response"), 0, False),
            read_struct(reader, section(schema("broker_profile"), "record"), 2, True))
