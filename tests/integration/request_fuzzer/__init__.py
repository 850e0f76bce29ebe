"""A stateful fuzzer of whole brokers: it sends well-formed requests of all APIs while topics, rights and leaders change.

clients.py and administrators.py have scripts of ordinary requests, and mutation.py changes some of these by their schemas.
knowledge.py keeps what the responses have told. run.py interleaves the scripts on three brokers, and judges."""
