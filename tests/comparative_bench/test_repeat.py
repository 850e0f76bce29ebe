"""bench_repeat sends whole requests, counts responses however they are cut, and awaits the last one."""
import concurrent.futures
import json
import socket
import subprocess
import sys
import tempfile
import unittest

PROGRAM = sys.argv.pop(1)
REQUEST = bytes(range(256)) * 8192  # larger than the buffer of a socket
RESPONSES = [len(body).to_bytes(4) + body for body in (b"", b"\xff" * 3, b"\xff" * 600_000)]


def serve(listener: socket.socket, requests_max: int) -> list[bytes]:
    """Answers the requests of one connection, and returns them."""
    requests: list[bytes] = []
    with listener.accept()[0] as connection, connection.makefile("rb") as stream:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while len(requests) < requests_max and (request := stream.read(len(REQUEST))):
            response = RESPONSES[len(requests) % len(RESPONSES)]
            requests.append(request)
            for piece in (response[:1], response[1:5], response[5:]):
                connection.sendall(piece)
    return requests


def repeat(*arguments: object, requests_max: int = sys.maxsize) -> tuple[subprocess.CompletedProcess[str], list[bytes]]:
    with (socket.create_server(("127.0.0.1", 0)) as listener, tempfile.NamedTemporaryFile(buffering=0) as file,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        file.write(REQUEST)
        served = pool.submit(serve, listener, requests_max)
        ended = subprocess.run([PROGRAM, *map(str, arguments), str(listener.getsockname()[1]), file.name],
                               capture_output=True, text=True)
        return ended, served.result()


class RepeatTest(unittest.TestCase):
    def test_sending_ends_at_the_limit_of_bytes(self) -> None:
        for mode in ("copy", "discard"):
            ended, requests = repeat(3600, 6 * len(REQUEST), 1, 4, mode)
            answer = json.loads(ended.stdout.removeprefix("ready\n"))
            self.assertTrue(requests == [REQUEST] * 6)
            self.assertEqual((answer["responses"], answer["response_bytes"]), ([6], 2 * sum(map(len, RESPONSES))))

    def test_each_request_of_a_timed_load_is_whole_and_awaited(self) -> None:
        ended, requests = repeat(0.05, 0, 1, 4, "copy")
        answer = json.loads(ended.stdout.removeprefix("ready\n"))
        self.assertTrue(set(requests) == {REQUEST})
        self.assertEqual(answer["responses"], [len(requests)])
        self.assertGreaterEqual(answer["seconds"], 0.05)

    def test_a_closed_connection_gives_no_figure(self) -> None:
        ended, _ = repeat(3600, 0, 1, 1, "copy", requests_max=2)
        self.assertEqual((ended.returncode, ended.stdout), (1, "ready\n"))
        self.assertIn("the broker closed a connection", ended.stderr)


if __name__ == "__main__":
    unittest.main()
