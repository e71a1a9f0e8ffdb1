"""A TCP proxy that makes a server on loopback seem distant. Not every kernel has netem."""
import contextlib
import multiprocessing
import socket
import threading
import time
from collections.abc import Iterator


def copy(source: socket.socket, target: socket.socket, seconds: float) -> None:
    buffer = memoryview(bytearray(256 * 1024))
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while count := source.recv_into(buffer):
            if seconds:
                time.sleep(seconds)
            target.sendall(buffer[:count])
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def relay(client: socket.socket, port: int, seconds: float) -> None:
    with client, socket.create_connection(("127.0.0.1", port)) as server:
        replies = threading.Thread(target=copy, args=(server, client, 0))
        replies.start()
        copy(client, server, seconds)
        replies.join()


@contextlib.contextmanager
def delayed(port: int, seconds: float) -> Iterator[int]:
    """Yields the proxy's port. Each request waits for the given time, or up to twice that if it arrives in parts."""
    def serve() -> None:
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], port, seconds)).start()

    with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
        process = multiprocessing.get_context("fork").Process(target=serve)
        process.start()
        try:
            yield listener.getsockname()[1]
        finally:
            process.kill()
            process.join()
