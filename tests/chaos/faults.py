"""Injects faults into a cluster and undoes them. A fault begins, lasts for a while, and ends; then every broker runs
again and every link works. Faults of processes take their brokers from `free`, so several can last at once. Faults
of the network combine with all others."""
import random
import signal

from network import CLIENTS, both_ways

TOPIC = "chaos"


class Fault:
    needs = "nothing"  # nothing, network (namespaces), disk (preloaded library), clock (libfaketime) or loop
    lasts = (1.0, 4.0)  # duration in seconds: minimum and maximum
    is_alone = False  # waits for brokers to be ready, so no other fault may last at the same time

    def __init__(self, world, chance):
        self.world = world
        self.cluster = world.cluster
        self.chance = chance
        self.told = ""  # text for the journal

    def seconds(self):
        return self.chance.uniform(*self.lasts)

    def begin(self, free):
        """Takes the brokers that the fault needs from the free ones. Returns False if they are not free."""
        raise NotImplementedError

    def end(self):
        raise NotImplementedError

    # ---- Choice of brokers ----

    def leader(self):
        """Returns the known leader of one of the partitions."""
        return self.world.some_leader(self.chance)

    def controller(self):
        return self.world.observer.controller()

    def chosen(self, free, wanted=None):
        """Takes the wanted broker, or any other, from the free brokers that run."""
        running = [broker for broker in free if broker.is_running()]
        if wanted is not None:
            running = [broker for broker in running if broker is wanted]
        if not running:
            return None
        broker = self.chance.choice(running)
        free.remove(broker)
        return broker

    def chosen_all(self, free):
        brokers = list(self.cluster.brokers.values())
        if set(free) != set(brokers):
            return []
        free.clear()
        return brokers

    def follower(self):
        leader = self.leader()
        return self.chance.choice([b for b in self.cluster.brokers.values() if b is not leader])


def names(brokers):
    return ", ".join(f"broker {broker.number}" for broker in brokers)


# ---- Processes ----

class Process(Fault):
    """A fault that stops brokers; its end starts them again."""

    def victims(self, free):
        raise NotImplementedError

    def strike(self, brokers):
        for broker in brokers:
            broker.kill()

    def begin(self, free):
        self.brokers = [broker for broker in self.victims(free) if broker is not None]
        if not self.brokers:
            return False
        self.told = names(self.brokers)
        self.strike(self.brokers)
        return True

    def end(self):
        for broker in self.brokers:
            if not broker.is_running():
                broker.start()


class KillLeader(Process):
    def victims(self, free):
        return [self.chosen(free, self.leader())]


class KillFollower(Process):
    def victims(self, free):
        return [self.chosen(free, self.follower())]


class KillController(Process):
    def victims(self, free):
        return [self.chosen(free, self.controller())]


class KillAll(Process):
    lasts = (0.0, 1.0)

    def victims(self, free):
        return self.chosen_all(free)


class Pause(Fault):
    """Sends SIGSTOP for a tenth of a second up to half a minute; long pauses need a long run."""

    def seconds(self):
        return min(0.1 * 300 ** self.chance.random(), self.world.longest_pause_seconds)

    def begin(self, free):
        self.broker = self.chosen(free, self.leader() if self.chance.random() < 0.6 else None)
        if self.broker is None:
            return False
        self.told = names([self.broker])
        self.broker.process.send_signal(signal.SIGSTOP)
        return True

    def end(self):
        self.broker.process.send_signal(signal.SIGCONT)


class RollingRestart(Fault):
    """Restarts one broker after the other with SIGTERM, the next one when the last one is ready."""
    lasts = (0.0, 0.0)
    is_alone = True

    def begin(self, free):
        brokers = self.chosen_all(free)
        if not all(broker.is_running() for broker in brokers) or not brokers:
            return False
        self.cluster.wait_until_ready()
        for broker in brokers:
            status = broker.stop()
            assert status == 0, f"broker {broker.number} stopped with status {status}"
            broker.start()
            self.cluster.wait_until_ready()
        self.told = names(brokers)
        return True

    def end(self):
        pass


# ---- Disks ----

class PowerCut(Process):
    """Undoes all or some unsynced writes of a broker; see tests/integration/fault_disk.c."""
    needs = "disk"
    lasts = (0.0, 2.0)

    def strike(self, brokers):
        for broker in brokers:
            broker.is_wanted = False
            seed = self.chance.choice((0, self.chance.randrange(1, 1 << 60)))
            self.world.disks[broker.number].order(f"cut {seed}")
        for broker in brokers:
            status = broker.ended()
            assert status == -signal.SIGKILL, f"broker {broker.number} ended with status {status}"


class PowerCutOfOne(PowerCut):
    def victims(self, free):
        return [self.chosen(free, self.leader() if self.chance.random() < 0.5 else None)]


class PowerCutOfMinority(PowerCut):
    def victims(self, free):
        return [self.chosen(free) for _ in range((len(self.cluster.brokers) - 1) // 2)]


class PowerCutOfAll(PowerCut):
    def victims(self, free):
        return [broker for broker in self.chosen_all(free) if broker.is_running()]


class SlowDisk(Fault):
    needs = "disk"

    def begin(self, free):
        self.broker = self.chosen(free)
        if self.broker is None:
            return False
        delay_ms = self.chance.choice((50, 200, 800))
        self.told = f"{names([self.broker])}, each sync {delay_ms} ms longer"
        self.world.disks[self.broker.number].order(f"delay sync {delay_ms}")
        return True

    def end(self):
        self.world.disks[self.broker.number].order("delay sync 0")


class FullDisk(Fault):
    """Fills the disk. The broker may end by itself or refuse writes; the end of the fault kills it and frees the
    space."""
    needs = "disk"

    def begin(self, free):
        self.broker = self.chosen(free)
        if self.broker is None:
            return False
        self.told = names([self.broker])
        self.broker.is_wanted = False
        self.world.disks[self.broker.number].order("fail write ENOSPC -1 groups")
        return True

    def end(self):
        self.broker.kill()
        self.broker.start()


# ---- Clock ----

class ClockStep(Fault):
    """Moves the wall clock of one broker; the monotonic clock does not move, as on a real machine."""
    needs = "clock"

    def begin(self, free):
        self.broker = self.chosen(free)
        if self.broker is None:
            return False
        seconds = self.chance.choice((-1, 1)) * self.chance.randrange(10, 1800)
        self.told = f"{names([self.broker])} by {seconds} s"
        self.world.clocks[self.broker.number].step(seconds)
        return True

    def end(self):
        self.world.clocks[self.broker.number].step(0)


# ---- Network ----

class Partition(Fault):
    needs = "network"
    lasts = (1.0, 6.0)

    def pairs(self):
        """Returns (from, to) of the links to cut; self.told names the brokers."""
        raise NotImplementedError

    def begin(self, free):
        self.parted = self.pairs()
        if not self.parted:
            return False
        self.world.network.cut(self.parted)
        return True

    def end(self):
        self.world.network.heal(self.parted)

    def numbers(self):
        return list(self.cluster.brokers)

    def others(self, number):
        return [other for other in self.numbers() if other != number]


class IsolateOne(Partition):
    """Cuts a broker off from the others. Clients still reach it and must not get wrong answers."""

    def pairs(self):
        leader = self.leader()
        one = leader.number if leader and self.chance.random() < 0.7 else self.chance.choice(self.numbers())
        self.told = f"broker {one}"
        return both_ways([one], self.others(one))


class Halves(Partition):
    """Splits the cluster and leaves the clients with the smaller half."""

    def pairs(self):
        numbers = self.numbers()
        self.chance.shuffle(numbers)
        small, large = numbers[:len(numbers) // 2], numbers[len(numbers) // 2:]
        self.told = f"{small} and the clients from {large}"
        return both_ways([*small, CLIENTS], large)


class MajorityRing(Partition):
    """Leaves every broker a different majority that it can reach."""

    def pairs(self):
        numbers = self.numbers()
        self.chance.shuffle(numbers)
        self.told = f"ring {numbers}"
        count = len(numbers)
        if count == 3:
            return both_ways([numbers[0]], [numbers[2]])
        reach = count // 4 + 1 if count > 4 else 1
        return [(a, b) for i, a in enumerate(numbers) for j, b in enumerate(numbers)
                if reach < (j - i) % count < count - reach]


class OneWay(Partition):
    """Cuts one direction: a broker is not heard, or does not hear."""

    def pairs(self):
        leader = self.leader()
        one = leader.number if leader and self.chance.random() < 0.5 else self.chance.choice(self.numbers())
        is_unheard = self.chance.random() < 0.5
        self.told = f"broker {one} {'is not heard' if is_unheard else 'does not hear'}"
        return [(one, other) if is_unheard else (other, one) for other in self.others(one)]


class ClientFromLeader(Partition):
    def pairs(self):
        leader = self.leader()
        if leader is None:
            return []
        self.told = f"the clients from broker {leader.number}"
        return both_ways([CLIENTS], [leader.number])


class ControllerFromBroker(Partition):
    def pairs(self):
        controller = self.controller()
        if controller is None:
            return []
        other = self.chance.choice(self.others(controller.number))
        self.told = f"controller {controller.number} from broker {other}"
        return both_ways([controller.number], [other])


# ---- Clients of the exactly-once loop, or of the queue ----

class KillClient(Fault):
    """Kills a client. Its successor sometimes takes a new transactional id."""
    needs = "loop"

    def begin(self, free):
        worker = self.chance.choice(self.world.loop.workers)
        abandons_id = self.chance.random() < 0.3
        self.told = worker.name + (", whose id is abandoned" if abandons_id else "")
        worker.kill(abandons_id)
        return True

    def end(self):
        pass


class PauseClient(Fault):
    """Pauses a client, sometimes beyond the timeouts of its session and its transaction."""
    needs = "loop"
    lasts = (0.5, 9.0)

    def begin(self, free):
        self.worker = self.chance.choice(self.world.loop.writers)
        self.told = self.worker.name
        self.process = self.worker.processes[-1]
        self.process.send_signal(signal.SIGSTOP)
        return True

    def end(self):
        self.process.send_signal(signal.SIGCONT)


class ZombieClient(PauseClient):
    """Starts a successor with the same transactional id while a client is paused."""
    lasts = (1.0, 5.0)

    def begin(self, free):
        super().begin(free)
        self.worker.start()
        return True


FAULTS = {
    "kill-leader": KillLeader,
    "kill-follower": KillFollower,
    "kill-controller": KillController,
    "kill-all": KillAll,
    "pause": Pause,
    "rolling-restart": RollingRestart,
    "isolate-one": IsolateOne,
    "halves": Halves,
    "majority-ring": MajorityRing,
    "one-way": OneWay,
    "client-from-leader": ClientFromLeader,
    "controller-from-broker": ControllerFromBroker,
    "power-cut-one": PowerCutOfOne,
    "power-cut-minority": PowerCutOfMinority,
    "power-cut-all": PowerCutOfAll,
    "slow-disk": SlowDisk,
    "full-disk": FullDisk,
    "clock-step": ClockStep,
    "kill-client": KillClient,
    "pause-client": PauseClient,
    "zombie-client": ZombieClient,
}


def schedule(chance, fault_names):
    """Yields the faults of each period for ever: none in a quarter of the periods, one in half of them, else
    several. Every fault comes once before any comes again."""
    deck = []
    while True:
        draw = chance.random()
        if draw < 0.25:
            yield []
            continue
        together = [name for name in fault_names if not FAULTS[name].is_alone]
        wanted = 1 if draw < 0.75 or len(together) < 3 else chance.randint(2, 3)
        drawn = []
        while len(drawn) < wanted:
            if not deck:
                deck = chance.sample(fault_names, len(fault_names))
            name = deck.pop()
            if name not in drawn and (wanted == 1 or not FAULTS[name].is_alone):
                drawn.append(name)
        yield drawn


def chance_of(seed):
    return random.Random(f"chaos {seed}")
