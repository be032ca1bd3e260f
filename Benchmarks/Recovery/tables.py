"""Prints Markdown tables."""

from collections.abc import Iterable, Sequence


def number(value: float) -> str:
    return f"{value:.0f}" if value >= 100 else f"{value:.3g}"


def print_rows(header: Sequence[str], rows: Iterable[Sequence[str | float]]) -> None:
    print()
    for row in [header, ["---"] * len(header), *rows]:
        print(f"| {' | '.join(cell if isinstance(cell, str) else number(cell) for cell in row)} |")
    print(flush=True)


def print_columns(columns: dict[str, dict[str, float]]) -> None:
    """The first column decides the rows."""
    titles = next(iter(columns.values()))
    print_rows(["", *columns], ([title, *(column[title] for column in columns.values())] for title in titles))
