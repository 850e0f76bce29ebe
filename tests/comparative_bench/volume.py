"""A volume of the benchmark's own: XFS on a loop device, with or without a cap. Needs root.

The file system of a capped volume reaches the device through a second loop device and bench_relay. The relay is the only
process of a new control group, so one cap meets all writes, whoever began them.

After `kill -9` of the benchmark, end the brokers, unmount build-race/tmp*/volume, and remove the control group
flotilla-race-*."""
import contextlib
import dataclasses
import fcntl
import mmap
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator

from traffic import Cap, Traffic

IMAGE_BYTES = 14 << 30
FILL_BYTES = 8 << 20
GROUPS = pathlib.Path("/sys/fs/cgroup")
ENDING_SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}


def run(*command: object) -> str:
    return subprocess.check_output(list(map(str, command)), text=True).strip()


def group_version() -> int | None:
    """Returns the version of the control groups that can limit a device."""
    if (GROUPS / "blkio/blkio.throttle.write_bps_device").exists():
        return 1
    controllers = GROUPS / "cgroup.subtree_control"
    return 2 if controllers.exists() and "io" in controllers.read_text().split() else None


def lack(is_capped: bool) -> str | None:
    """Names the first thing that this machine lacks for a volume."""
    needs = {"root": os.geteuid() == 0, "mkfs.xfs": shutil.which("mkfs.xfs"), "loop devices": os.path.exists("/dev/loop-control")}
    if is_capped:
        needs |= {"/dev/fuse": os.path.exists("/dev/fuse"), f"the controller io or blkio enabled in {GROUPS}": group_version()}
    return next((name for name, is_there in needs.items() if not is_there), None)


@dataclasses.dataclass
class Volume:
    directory: pathlib.Path
    device: pathlib.Path  # in /sys/block
    group: pathlib.Path | None
    cap: Cap | None = None

    def limit(self, cap: Cap) -> None:
        version = group_version()
        assert self.group and version
        for name, rule in cap.rules((self.device / "dev").read_text().strip(), version).items():
            (self.group / name).write_text(rule)
        self.cap = cap

    def synced_traffic(self) -> Traffic:
        run("sync", "--file-system", self.directory)
        return Traffic.parse((self.device / "stat").read_text())


def fill_holes(image: int, content: bytes) -> None:
    """Writes every block that the image lacks. A first write to a block would cost the outer file system's work too."""
    with mmap.mmap(-1, len(content)) as aligned, memoryview(aligned) as view:
        view[:] = content
        position = 0
        while position < IMAGE_BYTES and (position := os.lseek(image, position, os.SEEK_HOLE)) < IMAGE_BYTES:
            try:
                end = os.lseek(image, position, os.SEEK_DATA)
            except OSError:  # no data follows
                end = IMAGE_BYTES
            position += os.pwrite(image, view[:end - position], position)
    os.fsync(image)


def format_image(stack: contextlib.ExitStack, path: pathlib.Path) -> None:
    """The image stays for the next run, because writing it takes long."""
    if not path.exists():
        print(f"Writing {IMAGE_BYTES >> 30} GiB to {path}, which later runs use again.", flush=True)
    image = os.open(path, os.O_RDWR | os.O_CREAT | os.O_DIRECT, 0o600)
    stack.callback(os.close, image)
    try:
        fcntl.flock(image, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise SystemExit(f"Another run of the benchmark uses {path}; wait for its end.") from None
    if devices := run("losetup", "--noheadings", "--output=NAME", "--associated", path):
        raise SystemExit(f"A killed run has left {path} on {devices}; end its brokers and unmount its volume.")
    os.ftruncate(image, IMAGE_BYTES)
    fill_holes(image, os.urandom(FILL_BYTES))
    run("mkfs.xfs", "-q", "-f", "-K", "-s", "size=4096", path)
    os.posix_fadvise(image, 0, 0, os.POSIX_FADV_DONTNEED)
    fill_holes(image, bytes(FILL_BYTES))  # mkfs clears the journal by making it a hole


def attach(stack: contextlib.ExitStack, path: pathlib.Path) -> pathlib.Path:
    device = pathlib.Path(run("losetup", "--find", "--show", "--direct-io=on", "--sector-size=4096", path))
    stack.callback(run, "losetup", "--detach", device)
    if pathlib.Path("/sys/block", device.name, "loop/dio").read_text().strip() != "1":
        raise SystemExit(f"The file system of {path} gives a loop device no direct I/O.")
    return device


def start_relay(stack: contextlib.ExitStack, program: pathlib.Path, device: pathlib.Path, file: pathlib.Path) -> pathlib.Path:
    """Returns the relay's control group."""
    group = pathlib.Path(tempfile.mkdtemp(prefix="flotilla-race-", dir=GROUPS / "blkio" if group_version() == 1 else GROUPS))
    stack.callback(group.rmdir)
    file.touch()
    relay = subprocess.Popen([program, device, file], stdout=subprocess.PIPE, start_new_session=True)
    stack.callback(relay.communicate)
    stack.callback(relay.kill)
    if not relay.stdout or relay.stdout.readline() != b"ready\n":
        raise SystemExit(f"{program} did not start.")
    (group / "cgroup.procs").write_text(str(relay.pid))
    return group


@contextlib.contextmanager
def undisturbed() -> Iterator[None]:
    """Delays the signals that end the benchmark, for the programs that start meanwhile too."""
    caught: list[int] = []
    handlers = {number: signal.signal(number, lambda number, _: caught.append(number)) for number in ENDING_SIGNALS}
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, ENDING_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if caught:
            signal.raise_signal(caught[0])


@contextlib.contextmanager
def mounted(image: pathlib.Path, work: pathlib.Path, relay: pathlib.Path | None) -> Iterator[Volume]:
    """Yields an empty volume below the work directory. With the relay's program, the volume can get a cap."""
    stack = contextlib.ExitStack()
    try:
        format_image(stack, image)
        # The kernel keeps each layer while the next one uses it. Released at once, all layers end with the file system.
        with undisturbed(), contextlib.ExitStack() as layers:
            top = device = attach(layers, image)
            volume = Volume(work / "volume", pathlib.Path("/sys/block", device.name), None)
            if relay:
                volume.group = start_relay(stack, relay, device, work / "relayed")
                layers.callback(run, "umount", "--lazy", work / "relayed")
                top = attach(layers, work / "relayed")
            volume.directory.mkdir(exist_ok=True)
            run("mount", "-t", "xfs", top, volume.directory)
            stack.callback(run, "umount", "--lazy", volume.directory)
        yield volume
    finally:
        with undisturbed():
            stack.close()
