"""Clusters whose clients must authenticate, and a client that speaks TLS and SASL by hand."""
import base64
import hashlib
import hmac
import json
import os

from messages import Client
from protocol import frame

ADMIN, ADMIN_PASSWORD = "admin", "first-admin-secret"
PASSWORD_MECHANISMS = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"]
HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
MECHANISM_NUMBERS = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
SASL_WITHOUT_TLS = {"sasl": PASSWORD_MECHANISMS, "allow_plain_without_tls": True}


def secure(cluster, **listeners):
    """Gives a cluster that is not started yet a first administrator and listeners, as name={keys}. The first listener
    takes broker.kafka_port, and broker.listener_ports has the ports of all by name."""
    listeners = listeners or {"sasl": SASL_WITHOUT_TLS}
    password_file = cluster.directory / "admin.password"
    password_file.touch(mode=0o600)
    password_file.write_text(ADMIN_PASSWORD + "\n")
    cluster.extra.update(first_admin=ADMIN, first_admin_password_file=password_file)
    for broker in cluster.brokers.values():
        broker.listener_ports = {name: cluster.ports.take() if position else broker.kafka_port
                                 for position, name in enumerate(listeners)}
        broker.extra["listeners"] = json.dumps(
            [{"name": name, "address": f"{broker.host}:{broker.listener_ports[name]}", **keys}
             for name, keys in listeners.items()], default=str)
    return cluster


class RefusedError(Exception):
    """The broker has answered a SASL request with an error."""

    def __init__(self, answer):
        self.code = answer["error_code"]
        self.message = answer.get("error_message")
        super().__init__(self.code, self.message)


class Scram:
    """The client's side of RFC 5802."""

    def __init__(self, mechanism, user, password):
        self.hash = HASHES[mechanism]
        self.password = password.encode()
        self.bare = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={os.urandom(12).hex()}".encode()
        self.first = b"n,," + self.bare
        self.server_final = None  # the message that a broker with the credential sends last

    def final(self, server_first):
        fields = dict(part.split(b"=", 1) for part in server_first.split(b","))
        salted = hashlib.pbkdf2_hmac(self.hash, self.password, base64.b64decode(fields[b"s"]), int(fields[b"i"]))
        without_proof = b"c=biws,r=" + fields[b"r"]
        signed = b",".join([self.bare, server_first, without_proof])
        client_key = hmac.digest(salted, b"Client Key", self.hash)
        server_key = hmac.digest(salted, b"Server Key", self.hash)
        signature = hmac.digest(hashlib.new(self.hash, client_key).digest(), signed, self.hash)
        self.server_final = b"v=" + base64.b64encode(hmac.digest(server_key, signed, self.hash))
        proof = bytes(left ^ right for left, right in zip(client_key, signature, strict=True))
        return without_proof + b",p=" + base64.b64encode(proof)


class SaslClient(Client):
    """A client that can authenticate. version: of SaslAuthenticate; None: bare tokens after SaslHandshake 0."""

    def __init__(self, port, tls=None, timeout=None, version=2, host="127.0.0.1"):
        super().__init__(port, tls, timeout, host)
        self.version = version
        self.session_lifetime_ms = None

    def handshake(self, mechanism):
        answer = self.ask("sasl_handshake", 0 if self.version is None else 1, mechanism=mechanism)
        if answer["error_code"]:
            raise RefusedError(answer)

    def exchange(self, token):
        """Sends a token and returns the broker's."""
        if self.version is None:
            self.send(frame(token))
            return self.read_frame()
        answer = self.ask("sasl_authenticate", self.version, auth_bytes=token)
        if answer["error_code"]:
            raise RefusedError(answer)
        self.session_lifetime_ms = answer.get("session_lifetime_ms")
        return bytes(answer["auth_bytes"])

    def log_in(self, user=ADMIN, password=ADMIN_PASSWORD, mechanism="SCRAM-SHA-512"):
        self.handshake(mechanism)
        if mechanism == "PLAIN":
            assert self.exchange(f"\0{user}\0{password}".encode()) == b""
        else:
            scram = Scram(mechanism, user, password)
            assert self.exchange(scram.final(self.exchange(scram.first))) == scram.server_final
        return self

    def log_in_by_token(self, token):
        self.handshake("OAUTHBEARER")
        if self.exchange(f"n,,\x01auth=Bearer {token}\x01\x01".encode()):
            self.exchange(b"\x01")  # confirms the broker's error (RFC 7628)
            raise AssertionError("the broker has reported an error and then accepted the client")
        return self

    def set_password(self, user, password, mechanisms=HASHES, iterations=4096):
        for mechanism in mechanisms:  # a request may name a user only once
            salt = os.urandom(16)
            self.alter_credentials(upsertions=[{
                "name": user, "mechanism": MECHANISM_NUMBERS[mechanism], "iterations": iterations, "salt": salt,
                "salted_password": hashlib.pbkdf2_hmac(HASHES[mechanism], password.encode(), salt, iterations)}])

    def delete_user(self, user, mechanisms=HASHES):
        for mechanism in mechanisms:
            self.alter_credentials(deletions=[{"name": user, "mechanism": MECHANISM_NUMBERS[mechanism]}])

    def alter_credentials(self, **changes):
        (result,) = self.ask("alter_user_scram_credentials", 0, **changes)["results"]
        assert result["error_code"] == 0, result
