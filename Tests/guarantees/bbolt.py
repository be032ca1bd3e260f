"""Reads the keys of a restored snapshot, independently of the product's own reader."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .ledger import Row

_PAGE_HEADER = _ELEMENT = _BUCKET_HEADER = 16
_BRANCH_PAGE = 1


class Database:
    """The current rows, the leases and the revision in one of etcd's bbolt files."""

    def __init__(self, path: Path) -> None:
        self._data = path.read_bytes()
        self._page_size = struct.unpack_from("<I", self._data, 24)[0]
        metas = [struct.unpack_from("<Q24xQ", self._data, start + 32) for start in (0, self._page_size)]
        root, _ = max(metas, key=lambda meta: int(meta[1]))
        self._buckets = dict(self._walk(self._data, root * self._page_size))
        self.leases = {int.from_bytes(key) for key, _ in self._bucket(b"lease")}
        self.revision = max(1, int.from_bytes(dict(self._bucket(b"meta")).get(b"finishedCompactRev", b"")[:8]))
        self.rows: dict[str, Row] = {}
        for key, value in self._bucket(b"key"):
            self.revision = max(self.revision, int.from_bytes(key[:8]))
            fields = _protobuf_fields(value)
            name = fields.get(1, b"").decode()
            if key[17:] == b"t":
                self.rows.pop(name, None)
            elif name.startswith("/"):
                self.rows[name] = Row(fields.get(5, b""), fields.get(6, 0), fields.get(3, 0))

    def _bucket(self, name: bytes) -> Iterator[tuple[bytes, bytes]]:
        if header := self._buckets.get(name):
            root = struct.unpack_from("<Q", header)[0]
            # A small bucket has no page of its own.
            yield from self._walk(self._data, root * self._page_size) if root else self._walk(header, _BUCKET_HEADER)

    def _walk(self, data: bytes, page: int) -> Iterator[tuple[bytes, bytes]]:
        flags, count = struct.unpack_from("<HH", data, page + 8)
        for element in range(page + _PAGE_HEADER, page + _PAGE_HEADER + _ELEMENT * count, _ELEMENT):
            if flags & _BRANCH_PAGE:
                yield from self._walk(self._data, struct.unpack_from("<Q", data, element + 8)[0] * self._page_size)
            else:
                _, offset, key_size, value_size = struct.unpack_from("<IIII", data, element)
                key = element + offset
                yield data[key : key + key_size], data[key + key_size : key + key_size + value_size]


def _protobuf_fields(data: bytes) -> dict[int, Any]:
    """The fields of a message that has only varints and byte strings."""
    fields: dict[int, Any] = {}
    position = 0

    def varint() -> int:
        nonlocal position
        value = shift = 0
        while True:
            byte = data[position]
            position += 1
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value

    while position < len(data):
        tag, value = varint(), varint()
        is_bytes = tag & 7 == 2
        fields[tag >> 3] = data[position : position + value] if is_bytes else value
        position += value if is_bytes else 0
    return fields
