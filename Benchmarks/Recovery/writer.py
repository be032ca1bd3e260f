"""Sends guarded transactions over gRPC, as kube-apiserver does."""

import functools
import itertools
import random
import socket
import struct
import time
import urllib.parse
from collections.abc import Iterable, Iterator, Sequence

from protobuf import bytes_field, number_field

# Frame types and flags of HTTP/2 (RFC 9113, section 6).
DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
MAX_IN_FLIGHT = 100
MAX_FRAME = 16384
# A stream's initial window. Updates of it are ignored, so no request may be larger.
MAX_MESSAGE = 65535
# etcd's default for --max-txn-ops.
MAX_OPERATIONS = 128
# Hexadecimal text, which compresses to half its size.
NOISE = random.Random(1).randbytes(1 << 20).hex().encode()


@functools.cache
def request_headers(method: bytes) -> bytes:
    fields = [
        (b":method", b"POST"),
        (b":scheme", b"http"),
        (b":path", b"/etcdserverpb." + method),
        (b":authority", b"etcd"),
        (b"content-type", b"application/grpc"),
        (b"te", b"trailers"),
    ]
    return b"".join(bytes([0, len(name)]) + name + bytes([len(value)]) + value for name, value in fields)


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def transaction(pairs: Sequence[tuple[bytes, bytes]]) -> bytes:
    """Puts the keys and values unless the first key's mod revision is 1, which no key's is."""
    comparison = number_field(1, 3) + number_field(2, 2) + bytes_field(3, pairs[0][0]) + number_field(6, 1)
    puts = (bytes_field(2, bytes_field(2, bytes_field(1, key) + bytes_field(2, value))) for key, value in pairs)
    return bytes_field(1, comparison) + b"".join(puts)


class Connection:
    def __init__(self, endpoint: str) -> None:
        url = urllib.parse.urlsplit(endpoint)
        self.socket = socket.create_connection((url.hostname, url.port or 2379), timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb")
        self.window = 65535
        self.in_flight = 0
        self.next_stream = 1
        preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"")
        self.socket.sendall(preface + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))

    def send(self, request: bytes, method: bytes = b"KV/Txn") -> None:
        message = struct.pack(">BI", 0, len(request)) + request
        while self.in_flight >= MAX_IN_FLIGHT:
            self.receive()
        stream = self.next_stream
        headers = frame(HEADERS, END_HEADERS, stream, request_headers(method))
        for start in range(0, len(message), MAX_FRAME):
            part = message[start : start + MAX_FRAME]
            while self.window < len(part):
                self.receive()
            self.socket.sendall(headers + frame(DATA, END_STREAM if start + len(part) == len(message) else 0, stream, part))
            self.window -= len(part)
            headers = b""
        self.next_stream += 2
        self.in_flight += 1

    def receive(self) -> None:
        if len(header := self.reader.read(9)) < 9:
            raise ConnectionResetError("the member closed the connection")
        head, flags, stream = struct.unpack(">IBI", header)
        kind, payload = head & 0xFF, self.reader.read(head >> 8)
        if kind == WINDOW_UPDATE and stream == 0:
            self.window += int.from_bytes(payload, "big")
        elif kind in (SETTINGS, PING) and not flags & ACK:
            self.socket.sendall(frame(kind, ACK, 0, payload if kind == PING else b""))
        elif kind == HEADERS and flags & END_STREAM:
            self.in_flight -= 1

    def wait_for_responses(self) -> None:
        while self.in_flight:
            self.receive()

    def close(self) -> None:
        self.wait_for_responses()
        self.reader.close()
        self.socket.close()


def stored_object(kind: bytes, namespace: bytes, name: bytes, body: bytes = b"") -> bytes:
    """A core Kubernetes object in the protobuf storage format. Its UID is its name."""
    metadata = bytes_field(1, name) + bytes_field(3, namespace) + bytes_field(5, name)
    type_meta = bytes_field(1, b"v1") + bytes_field(2, kind)
    return b"k8s\0" + bytes_field(1, type_meta) + bytes_field(2, bytes_field(1, metadata) + body)


def objects(keys: Iterable[int], sizes: tuple[int, int]) -> Iterator[tuple[bytes, bytes]]:
    """The key and a value for each number: a ConfigMap whose data has a size in that range."""
    generator = random.Random(2)
    for number in keys:
        start = generator.randrange(len(NOISE) - sizes[1])
        namespace, name = b"n%d" % (number % 100), b"p%07d" % number
        entry = bytes_field(1, b"data") + bytes_field(2, NOISE[start : start + generator.randint(*sizes)])
        yield (
            b"/registry/configmaps/%s/%s" % (namespace, name),
            stored_object(b"ConfigMap", namespace, name, bytes_field(3, entry)),
        )


def largest_batch(sizes: tuple[int, int]) -> int:
    """How many objects of these sizes fit in one transaction."""
    return min(MAX_OPERATIONS, MAX_MESSAGE // (sizes[1] + 150))


def write(endpoint: str, keys: Iterable[int], rate: float, sizes: tuple[int, int], batch: int = 1) -> int:
    """Writes each numbered key, at most `rate` a second, and returns the bytes of the keys and values.

    A transaction has `batch` keys, which must differ. Responses are not decoded: the caller checks the revision.
    """
    connection, pending = Connection(endpoint), objects(keys, sizes)
    began, count, written = time.monotonic(), 0, 0
    while pairs := list(itertools.islice(pending, batch)):
        if (delay := began + count / rate - time.monotonic()) > 0:
            time.sleep(delay)
        connection.send(transaction(pairs))
        count += len(pairs)
        written += sum(len(key) + len(value) for key, value in pairs)
    connection.close()
    return written
