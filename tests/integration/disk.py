"""Controls the disk of one broker through fault_disk.c."""
import errno
import os

from cluster import BUILD, wait_for


def preloading(library):
    """Returns the variables that load a library of this folder into a broker."""
    return {"LD_PRELOAD": str(BUILD / f"tests/integration/{library}.so"),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


class Disk:
    """The disk of one broker; takes effect when the broker starts next."""

    def __init__(self, broker):
        self.broker = broker
        self.control = broker.directory.parent / f"disk{broker.number}"
        self.log_path = broker.directory.parent / f"disk{broker.number}.log"
        os.mkfifo(self.control)
        broker.environment.update(preloading("fault_disk"), FAULT_DISK_DIRECTORY=str(broker.directory.resolve()),
                                  FAULT_DISK_CONTROL=str(self.control))

    def listener(self):
        """Opens the FIFO for writing. Returns None while a broker that was just started does not read it yet."""
        try:
            return os.open(self.control, os.O_WRONLY | os.O_NONBLOCK)
        except OSError as error:
            if error.errno != errno.ENXIO or not self.broker.is_running():
                raise
            return None

    def order(self, command):
        descriptor = wait_for(self.listener, f"the disk of broker {self.broker.number} listens")
        with open(descriptor, "w") as control:
            control.write(command + "\n")

    def obey(self, command):
        """Sends a command and returns when it is in force."""
        before = self.log().count("obeyed ")
        self.order(command)
        wait_for(lambda: self.log().count("obeyed ") > before, f"the disk obeys: {command}")

    def obey_at_start(self, command):
        self.broker.environment["FAULT_DISK_FIRST"] = command

    def log(self):
        return self.log_path.read_text(errors="replace")
