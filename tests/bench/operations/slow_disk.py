"""Controls the speed of one broker's disk through slow_disk.c."""
import pathlib
import struct
import subprocess

CONTROL = struct.Struct("qqq")


class SlowDisk:
    """The disk of a process that starts with self.environment. The disk is fast until set_speed()."""

    def __init__(self, directory: pathlib.Path, number: int) -> None:
        library = directory / "slow_disk.so"
        if not library.exists():
            subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_suffix(".c")], check=True)
        self.control = directory / f"speed{number}"
        self.control.write_bytes(CONTROL.pack(0, 0, 0))
        self.environment = {"LD_PRELOAD": str(library), "SLOW_DISK": str(self.control)}

    def set_speed(self, sync_ms: int = 0, megabytes_per_second: int = 0) -> None:
        with open(self.control, "r+b") as file:
            file.write(CONTROL.pack(sync_ms * 1000, megabytes_per_second, 0))

    def slowed_syncs(self) -> int:
        """Returns the number of syncs that have waited since set_speed()."""
        return CONTROL.unpack(self.control.read_bytes())[2]
