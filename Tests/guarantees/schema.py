"""The product's surface, as the generated schema and reference describe it."""

from __future__ import annotations

import functools
import json
import re

from .plan import Json
from .support import REPOSITORY


@functools.cache
def _schema() -> Json:
    return json.loads((REPOSITORY / "manifests/quorate.schema.json").read_text())


def kinds() -> list[str]:
    return list(_schema()["properties"]["kind"]["enum"])


def fields(kind: str) -> dict[str, Json]:
    """The schema of each field of a kind's spec that has no fields of its own, by dotted path."""
    branch = next(branch for branch in _schema()["allOf"] if branch["if"]["properties"]["kind"]["const"] == kind)
    found = {}

    def collect(node: Json, path: list[str]) -> None:
        if "properties" in node.get("items", {}):
            collect(node["items"], [*path, "[]"])
        elif "properties" in node:
            for name, child in node["properties"].items():
                collect(child, [*path, name])
        else:
            found[".".join(path)] = node

    collect(branch["then"]["properties"]["spec"], [])
    return found


def values(path: str) -> list[Json]:
    """What the schema allows for a field of an EtcdCluster: each choice, or the three smallest numbers."""
    field = fields("EtcdCluster")[path]
    if "enum" in field:
        return list(field["enum"])
    if field["type"] == "boolean":
        return [True]
    return list(range(field["minimum"], field["minimum"] + 3))


def _page(name: str) -> str:
    return (REPOSITORY / "docs" / name).read_text()


def commands() -> dict[str, list[str]]:
    """The flags of each command."""
    sections = re.split(r"^### quorate ", _page("reference/commands.md"), flags=re.MULTILINE)[1:]
    return {text.partition("\n")[0]: re.findall(r"^\| `(?:-\w, )?(--[a-z0-9-]+)", text, re.MULTILINE) for text in sections}


def requests() -> list[str]:
    """The names of the request annotations."""
    return re.findall(r"^\| `([a-z-]+)` \| an ", _page("reference/requests.md"), re.MULTILINE)


def status_names() -> set[str]:
    """The phases, conditions, reasons and findings that the manual names."""
    text = _page("reference/status.md") + _page("reference/conditions.md") + _page("reference/backups.md")
    names = set(re.findall(r"`((?:[A-Z][a-z]+)+)`", text))
    return {name for name in names if not name.startswith(("Etcd", "Quorate")) or name == "Quorate"}
