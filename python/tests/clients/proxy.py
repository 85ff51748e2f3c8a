"""A TCP proxy that loses responses."""

import select
import socket
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread


class Proxy(ThreadingTCPServer):
    """`fault` gets each piece of a response, and returns None, `cut`, `truncate` or `swallow`."""

    daemon_threads = True
    request_queue_size = 256

    def __init__(self, url):
        super().__init__(("127.0.0.1", 0), _Forward)
        self.target = ("127.0.0.1", int(url.rpartition(":")[2]))
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.fault = lambda piece: None
        self.connections = []
        self.faults = []
        Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def once(self, fault, marker=b""):
        pending = [fault]
        self.fault = lambda piece: pending.pop() if pending and marker in piece else None

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _Forward(BaseRequestHandler):
    def handle(self):
        proxy, client = self.server, self.request
        proxy.connections.append(client)
        with suppress(OSError), socket.create_connection(proxy.target) as server:
            while True:
                source = select.select([client, server], [], [])[0][0]
                piece = source.recv(65_536)
                if not piece:
                    return
                if source is client:
                    server.sendall(piece)
                elif fault := proxy.fault(piece):
                    break
                else:
                    client.sendall(piece)
            proxy.faults.append(fault)
            if fault == "truncate":
                client.sendall(piece[:-10])
            if fault == "swallow":
                client.recv(1)
