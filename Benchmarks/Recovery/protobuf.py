"""The little of the Protocol Buffers encoding that requests and WAL records need."""

import functools


@functools.lru_cache(maxsize=1 << 15)
def varint(value: int) -> bytes:
    encoded = bytearray()
    while value > 0x7F:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes([*encoded, value])


def number_field(field: int, value: int) -> bytes:
    return varint(field << 3) + varint(value)


def bytes_field(field: int, value: bytes) -> bytes:
    return varint(field << 3 | 2) + varint(len(value)) + value


def decode(message: bytes) -> tuple[dict[int, int], dict[int, bytes]]:
    """Returns the numbers and the byte strings of a message, by field."""
    numbers: dict[int, int] = {}
    strings: dict[int, bytes] = {}
    offset = 0
    while offset < len(message):
        tag, offset = read_varint(message, offset)
        value, offset = read_varint(message, offset)
        if tag & 7 == 0:
            numbers[tag >> 3] = value
        else:
            strings[tag >> 3] = message[offset : offset + value]
            offset += value
    return numbers, strings


def read_varint(message: bytes, offset: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        byte = message[offset]
        value |= (byte & 0x7F) << shift
        offset, shift = offset + 1, shift + 7
        if byte < 0x80:
            return value, offset
