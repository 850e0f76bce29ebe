"""An application that runs on a thread of its own, step by step, while the operator works."""
import contextlib
import threading
import time

from cluster import PATIENCE_SECONDS


class Application:
    pause_seconds = 0.1  # between two steps

    def __init__(self, fleet):
        self.fleet = fleet
        self.results = 0  # counts finished work
        self.failure = None
        self.lock = threading.Lock()
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def step(self):
        raise NotImplementedError

    def run(self):
        try:
            while not self.stopping.wait(self.pause_seconds):
                with self.lock:
                    self.step()
        except Exception as failure:
            failure.add_note(f"{type(self).__name__} failed at {time.strftime('%T')}")
            self.failure = failure

    def check(self):
        if self.failure:
            raise self.failure

    @contextlib.contextmanager
    def paused(self):
        with self.lock:
            self.check()
            yield

    def stop(self):
        self.stopping.set()
        self.thread.join(PATIENCE_SECONDS)
        assert not self.thread.is_alive()
        self.check()

    def librdkafka(self, user):
        """Returns a client's configs, with the timeouts of ZONES.md."""
        return {"bootstrap.servers": "10.1.0.1:9093,10.1.0.2:9093,10.1.0.3:9093", "security.protocol": "SASL_SSL",
                "ssl.ca.location": str(self.fleet.ca), "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user,
                "sasl.password": self.fleet.password(user), "socket.timeout.ms": 6000, "socket.connection.setup.timeout.ms": 3000,
                "topic.metadata.refresh.interval.ms": 10_000, "log_level": 2, "error_cb": lambda _: None}
