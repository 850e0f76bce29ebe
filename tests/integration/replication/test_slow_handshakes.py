"""A broker connects to a peer that needs more than three seconds for every TLS handshake."""
import contextlib
import select
import socket
import socketserver
import threading
import time


class LateProxy(socketserver.BaseRequestHandler):
    def handle(self):
        time.sleep(3.2)
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as target:
            other = {self.request: target, target: self.request}
            while data := (source := select.select(other, [], [])[0][0]).recv(65536):
                other[source].sendall(data)


def test_a_slow_peer_gets_more_time_for_the_next_handshake(make_cluster):
    first, slow = make_cluster(size=2, shards=1).brokers.values()
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), LateProxy) as proxy:
        proxy.daemon_threads, proxy.target = True, ("127.0.0.1", slow.peer_port)
        threading.Thread(target=proxy.serve_forever, args=[0.02], daemon=True).start()
        try:
            first.cluster.extra["controllers"] = f"[1@127.0.0.1:{first.peer_port}, 2@127.0.0.1:{proxy.server_address[1]}]"
            slow.extra["peer_advertised"] = f"127.0.0.1:{proxy.server_address[1]}"
            slow.start()
            first.start()
            first.wait_for_log("Connected to broker 2 at")
        finally:
            proxy.shutdown()
