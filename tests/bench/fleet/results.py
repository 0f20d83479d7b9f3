"""The result format and the statistics that the benchmarks share."""
import json
import math
import os
import statistics
from collections.abc import Sequence
from typing import Any, TypeVar

T = TypeVar("T")
CONFIDENCE = 0.95


def record(section: str, system: str, **values: Any) -> None:
    """Appends a line of JSON to the file that tests/bench/run names in IPVLAND_RESULTS, if there is one."""
    if path := os.environ.get("IPVLAND_RESULTS"):
        with open(path, "a") as file:
            print(json.dumps({"section": section, "system": system, **values, "load": os.getloadavg()[0]}), file=file)


def order_for_round(items: Sequence[T], number: int) -> list[T]:
    """Rotates the items, and reverses every other full rotation, so that no item keeps its position or predecessor."""
    rotations, first = divmod(number, len(items))
    rotated = [*items[first:], *items[:first]]
    return rotated[::-1] if rotations % 2 else rotated


def median_interval(values: Sequence[float]) -> tuple[float, float] | None:
    """
    Returns a confidence interval of the median, or None if there are fewer than six values. It inverts the sign test,
    so it assumes independent samples but no particular distribution.
    """
    ordered, interval, tail = sorted(values), None, 0
    for rank in range(len(ordered) // 2):
        tail += math.comb(len(ordered), rank)
        if 2 * tail / 2 ** len(ordered) > 1 - CONFIDENCE:
            break
        interval = ordered[rank], ordered[-1 - rank]
    return interval


def compare(values: Sequence[float], baselines: Sequence[float]) -> dict[str, Any]:
    """Returns the median and its interval for the ratios of values that were measured in the same round."""
    ratios = [value / baseline for value, baseline in zip(values, baselines, strict=True)]
    return {"ratio": statistics.median(ratios), "interval": median_interval(ratios)}


def format_ratio(comparison: dict[str, Any], digits: int = 2) -> str:
    interval = " to ".join(f"{bound:.{digits}f}" for bound in comparison["interval"] or ())
    return f"{comparison['ratio']:.{digits}f} ({interval or 'too few rounds'})"
