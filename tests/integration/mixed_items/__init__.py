"""Puts a bad item beside the good ones into every list of every request, and says what becomes of the good ones.

site.py makes the items, ordinary.py has a request of each API that succeeds, and cases.py mixes the two by the schemas.
kafka_verdicts.txt holds the results of Apache Kafka, which `make compare` confirms and test_mixed_items.py demands."""
