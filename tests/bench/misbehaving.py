"""Connections that misbehave on a listener with TLS and SASL, each again as soon as its last try has ended."""
import base64
import collections
import concurrent.futures
import os
import ssl
import time

from protocol import Connection, frame
from secured import ADMIN, RefusedError, SaslClient

WAIT_SECONDS = 5


def rubbish_instead_of_tls(port, _tls):
    with Connection(port, timeout=WAIT_SECONDS) as connection:
        connection.send(os.urandom(512))
        connection.is_closed()


def rubbish(port, tls):
    with Connection(port, tls, WAIT_SECONDS) as connection:
        connection.send(frame(os.urandom(512)))
        connection.is_closed()


def half_request(port, tls):
    with SaslClient(port, tls, WAIT_SECONDS) as client:
        client.handshake("PLAIN")
        client.send(client.encode("sasl_authenticate", 2, auth_bytes=bytes(16000))[:8000])
        time.sleep(0.1)


def wrong_plain_password(port, tls):
    with SaslClient(port, tls, WAIT_SECONDS) as client:
        client.log_in(ADMIN, os.urandom(8).hex(), "PLAIN")
    raise AssertionError("the broker has accepted a wrong password")


def wrong_scram_proof(port, tls):
    with SaslClient(port, tls, WAIT_SECONDS) as client:
        client.handshake("SCRAM-SHA-512")
        nonce = client.exchange(f"n,,n={ADMIN},r={os.urandom(12).hex()}".encode()).split(b",")[0]
        client.exchange(b"c=biws," + nonce + b",p=" + base64.b64encode(os.urandom(64)))
    raise AssertionError("the broker has accepted a wrong proof")


WAYS = [rubbish_instead_of_tls, rubbish, half_request, wrong_plain_password, wrong_scram_proof]


def repeat(way, port, tls, deadline):
    tries = collections.Counter()
    while time.monotonic() < deadline:
        try:
            way(port, tls)
        except RefusedError:
            pass
        except (OSError, EOFError):
            tries["cut_short"] += 1
        tries[way.__name__] += 1
    return tries


def misbehave(port, ca, connections, seconds):
    """Returns the number of tries by way. Needs a process of its own, and lowers the priority of that process: real
    strangers bring their own processors."""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    tls = ssl.create_default_context(cafile=ca)
    tls.check_hostname = False
    tls.set_ecdh_curve("prime256v1")  # cheap for the strangers, whatever the machine's default is
    deadline = time.monotonic() + seconds
    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        jobs = [pool.submit(repeat, WAYS[i % len(WAYS)], port, tls, deadline) for i in range(connections)]
    return sum((job.result() for job in jobs), collections.Counter())
