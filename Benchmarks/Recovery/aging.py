"""Rewrites a young backup store as if its entries had arrived over a week. See docs/reference/storage-formats.md."""

import argparse
import concurrent.futures
import dataclasses
import hashlib
import json
import os
import shutil
import struct
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path

from protobuf import bytes_field, decode, number_field

WEEK = 7 * 24 * 3600
# Record types of etcd's WAL.
METADATA, ENTRY, HARD_STATE, CHECKSUM, SNAPSHOT = 1, 2, 3, 4, 5

CRC_TABLE = list(range(256))
for _ in range(8):
    CRC_TABLE = [value >> 1 ^ 0x82F63B78 * (value & 1) for value in CRC_TABLE]


def crc32c(data: bytes, crc: int = 0) -> int:
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[crc & 0xFF ^ byte] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def rfc3339(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def with_checksum(fields: Mapping[str, object]) -> bytes:
    body = json.dumps(fields, indent=2).removesuffix("\n}")
    return f'{body},\n  "checksum": "{sha256(body.encode())}"\n}}\n'.encode()


def read_wal(directory: Path) -> tuple[bytes, list[bytes]]:
    """Returns the metadata and the entries of a member's WAL."""
    metadata, entries = b"", []
    for path in sorted(directory.glob("*.wal")):
        data, offset = path.read_bytes(), 0
        while size := int.from_bytes(data[offset : offset + 7], "little"):
            numbers, strings = decode(data[offset + 8 : offset + 8 + size])
            if numbers[1] == METADATA:
                metadata = strings[3]
            elif numbers[1] == ENTRY:
                entries.append(strings[3])
            offset += 8 + size + -size % 8
    return metadata, entries


class RecordEncoder:
    """Frames WAL records, whose checksum continues from one segment to the next."""

    def __init__(self) -> None:
        self.crc = 0

    def encode(self, *records: tuple[int, bytes]) -> bytes:
        encoded = b""
        for kind, data in records:
            self.crc = crc32c(data, self.crc)
            record = number_field(1, kind) + number_field(2, self.crc) + (bytes_field(3, data) if data else b"")
            padding = -len(record) % 8
            encoded += struct.pack("<Q", len(record) | ((0x80 | padding) << 56 if padding else 0)) + record + bytes(padding)
        return encoded


@dataclasses.dataclass
class AgedStore:
    path: Path
    # NAMESPACE/NAME/UID of the cluster.
    owner: str
    # The age public key, or None for a plain store.
    recipient: str | None
    # The number of entries, and when the last one arrived.
    entries: int = 0
    end: float = dataclasses.field(default_factory=time.time)

    def time_of(self, index: int) -> float:
        return self.end - WEEK * (1 - index / self.entries)

    def rewrite_archive(self, wal: Path) -> None:
        """Replaces the archive with one that has a closed segment for each entry of a member's WAL."""
        (archive,) = (self.path / "archive").iterdir()
        shutil.rmtree(archive)
        archive.mkdir()
        metadata, entries = read_wal(wal)
        self.entries = len(entries)
        encoder, previous, term = RecordEncoder(), "", 0
        opening = (SNAPSHOT, number_field(1, 0) + number_field(2, 0))
        for after, entry in enumerate(entries):
            index, after_term, term = after + 1, term, decode(entry)[0][2]
            state = (HARD_STATE, number_field(1, term) + number_field(2, 0) + number_field(3, after))
            closing = (SNAPSHOT, number_field(1, index) + number_field(2, term))
            segment = encoder.encode((CHECKSUM, b""), (METADATA, metadata), opening, (ENTRY, entry), state, closing)
            name, seen = f"{after:016x}-{index if after else 0:016x}.wal", rfc3339(self.time_of(index))
            manifest = with_checksum(
                {
                    "apiVersion": "quorate.dev/v1alpha1",
                    "kind": "ArchivedSegment",
                    "name": name,
                    "cluster": self.owner,
                    "clusterID": f"{decode(metadata)[0][2]:x}",
                    "afterIndex": after,
                    "afterTerm": after_term,
                    "lastIndex": index,
                    "lastTerm": term,
                    "openedAt": seen,
                    "closedAt": seen,
                    "sizeBytes": len(segment),
                    "sha256": sha256(segment),
                    "previous": previous,
                }
            )
            mark = f"{index} {seen}".encode()
            (archive / name).write_bytes(segment)
            (archive / f"{name}.manifest.json").write_bytes(manifest)
            (archive / f"{name}.times").write_bytes(b"%s %08x\n" % (mark, crc32c(mark)))
            previous, opening = sha256(manifest), state
        if self.recipient:
            with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
                list(pool.map(self.encrypt, list(archive.glob("*.wal"))))

    def encrypt(self, segment: Path) -> None:
        assert self.recipient
        stored = subprocess.run(["age", "-r", self.recipient, segment], capture_output=True, check=True).stdout
        segment.write_bytes(stored)
        form = {"sizeBytes": len(stored), "sha256": sha256(stored), "recipientIDs": [self.recipient[:16]]}
        segment.with_name(f"{segment.name}.stored.json").write_bytes(with_checksum(form))

    def repeat_snapshots(self, newest: int, count: int) -> None:
        """Replaces the snapshots with `count` copies of the `newest` ones, a second apart."""
        originals = []
        for path in self.path.glob("*.manifest.json"):
            manifest = json.loads(path.read_bytes())
            del manifest["checksum"]
            file = self.path / f"{manifest['name']}.snapshot"
            originals.append((manifest, file.read_bytes()))
            file.unlink()
            path.unlink()
        originals.sort(key=lambda original: int(original[0]["number"]))
        originals = originals[-newest:]
        previous = {"previous": "", "previousName": ""}
        for number in range(count):
            source, copy = divmod(number * len(originals), count)
            manifest, data = originals[source]
            taken = rfc3339(self.time_of(manifest["raftIndex"]) - (count - copy) // len(originals))
            name = f"{manifest['cluster']}-{taken.replace('-', '').replace(':', '').lower()}"
            text = with_checksum({**manifest, **previous, "name": name, "takenAt": taken, "number": number + 1})
            (self.path / f"{name}.snapshot").write_bytes(data)
            (self.path / f"{name}.manifest.json").write_bytes(text)
            previous = {"previous": sha256(text), "previousName": name}


def main() -> None:
    """The acceptance tests age their stores with this."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("store", type=Path)
    parser.add_argument("--wal", type=Path, required=True, help="the WAL directory of the cluster's only member")
    parser.add_argument("--owner", required=True, help="NAMESPACE/NAME/UID of the cluster")
    parser.add_argument("--recipient", help="the age public key of an encrypted store")
    parser.add_argument("--originals", type=int, required=True, help="how many of the newest snapshots to copy")
    parser.add_argument("--snapshots", type=int, required=True, help="how many snapshots the store has afterwards")
    options = parser.parse_args()
    store = AgedStore(options.store, options.owner, options.recipient)
    store.rewrite_archive(options.wal)
    store.repeat_snapshots(options.originals, options.snapshots)


if __name__ == "__main__":
    main()
