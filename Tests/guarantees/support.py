"""Small helpers for time, waiting and JSON documents."""

from __future__ import annotations

import datetime
import re
import time
from collections.abc import Callable
from pathlib import Path

from .plan import Json

REPOSITORY = Path(__file__).resolve().parents[2]
DAY = 86_400


class SetupError(Exception):
    """The world could not be built or changed. This says nothing about the product."""


class Clock:
    """The time that Quorate sees.

    etcd and the S3 server cannot be given another clock, and would reject certificates from the future. So a run with jumps
    starts in the past, and its last jump ends at the real time. Even so, a managed etcd with TLS rejects the controller's
    certificate, which lasts for a day.
    """

    def __init__(self) -> None:
        self.offset = 0

    def now(self) -> float:
        return time.time() + self.offset


def timestamp(seconds: float) -> str:
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def parse_time(text: str) -> float:
    return datetime.datetime.fromisoformat(re.sub(r"(\.\d{6})\d+", r"\1", text)).timestamp()


def parse_duration(text: str) -> float:
    units = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": DAY}
    return sum(int(count) * units[unit] for count, unit in re.findall(r"(\d+)(ms|[smhd])", text))


def wait_for(is_done: Callable[[], object], seconds: float, interval: float = 0.5) -> bool:
    """Returns whether the condition came true in time."""
    deadline = time.monotonic() + seconds
    while not is_done():
        if time.monotonic() > deadline:
            return False
        time.sleep(interval)
    return True


def lookup(document: Json, path: str, default: Json = None) -> Json:
    """The value at a dotted path. The component `[]` stands for the first element of a list."""
    for name in path.split("."):
        if name == "[]" and document:
            document = document[0]
        elif isinstance(document, dict) and name in document:
            document = document[name]
        else:
            return default
    return document


def assign(document: Json, path: str, value: Json) -> None:
    """Sets the value at a dotted path, or removes it if it is None. Missing objects are created, but no list elements."""
    *parents, leaf = path.split(".")
    if "[]" in parents and not lookup(document, path.partition(".[]")[0]):
        return
    for name in parents:
        if value is None and name != "[]" and name not in document:
            return
        document = document[0] if name == "[]" else document.setdefault(name, {})
    if value is None:
        document.pop(leaf, None)
    else:
        document[leaf] = value
