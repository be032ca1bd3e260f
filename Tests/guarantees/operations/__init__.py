"""Everything that a step can do. Importing a module registers its operations."""

from . import commands, control_plane, edits, mishaps, partitions, restores, upgrade
from .registry import OPERATIONS

__all__ = ["OPERATIONS", "commands", "control_plane", "edits", "mishaps", "partitions", "restores", "upgrade"]
