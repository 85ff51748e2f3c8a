"""A TCP relay that can hold all bytes back, as a stalled database or a partition does."""

import itertools
import select
import socket
from contextlib import contextmanager, suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Event, Thread


class Relay(ThreadingTCPServer):
    """Connections go to the targets in turn. Each is a port on loopback, or a socket's path."""

    daemon_threads = True
    request_queue_size = 256

    def __init__(self, *targets):
        super().__init__(("127.0.0.1", 0), _Forward)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.targets = itertools.cycle(targets)
        self.connection_count = 0
        self.clients = []
        self.is_open = Event()
        self.is_open.set()
        Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    @contextmanager
    def stalled(self):
        self.is_open.clear()
        try:
            yield
        finally:
            self.is_open.set()

    def cut(self):
        for client in self.clients:
            with suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _Forward(BaseRequestHandler):
    def handle(self):
        relay, near = self.server, self.request
        relay.connection_count += 1
        relay.clients.append(near)
        target = next(relay.targets)
        is_path = isinstance(target, str)
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(OSError), socket.socket(socket.AF_UNIX if is_path else socket.AF_INET) as far:
            far.connect(target if is_path else ("127.0.0.1", target))
            while True:
                source = select.select([near, far], [], [])[0][0]
                piece = source.recv(65_536)
                relay.is_open.wait()
                if not piece:
                    return
                (far if source is near else near).sendall(piece)
