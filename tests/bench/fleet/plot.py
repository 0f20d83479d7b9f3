"""Draws the idle cost per host against the number of hosts as SVG."""
import math
from collections.abc import Iterator
from typing import Any

PANELS = {
    "cpu_percent": "CPU, % of a core",
    "sent_kb_per_s": "Traffic sent, kB/s",
    "connections": "TCP connections",
    "rss_mib": "Memory (RSS), MiB",
    "pss_mib": "Memory (PSS), MiB",
}
SERIES = {"median": ("median host", "#0b62a4", "none"), "max": ("busiest host", "#c2570c", "5 3")}
COLUMNS = 3
CELL_WIDTH, CELL_HEIGHT = 300, 230
WIDTH, HEIGHT = 225, 150


def render(runs: list[dict[str, Any]]) -> str | None:
    """Returns the plot, or None if no run has measured the idle cost."""
    costs = {run["hosts"]: run["idle"] for run in runs if PANELS.keys() <= run.get("idle", {}).keys()}
    if not costs:
        return None
    cells = [_panel(title, {n: costs[n][metric] for n in sorted(costs)}) for metric, title in PANELS.items()]
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {COLUMNS * CELL_WIDTH} {2 * CELL_HEIGHT}" '
        'font-family="sans-serif" font-size="12">',
        "<title>Idle cost per host against the number of hosts</title>",
        '<rect width="100%" height="100%" fill="white"/>',
    ]
    for index, cell in enumerate([*cells, _legend()]):
        row, column = divmod(index, COLUMNS)
        lines += [f'<g transform="translate({column * CELL_WIDTH + 50} {row * CELL_HEIGHT + 35})">', *cell, "</g>"]
    return "\n".join([*lines, "</svg>\n"])


def _panel(title: str, values: dict[int, dict[str, float]]) -> Iterator[str]:
    x_ticks, y_ticks = _ticks(max(5, *values)), _ticks(max(value["max"] for value in values.values()) or 1)

    def x(hosts: float) -> float:
        return round(WIDTH * hosts / x_ticks[-1], 1)

    def y(value: float) -> float:
        return round(HEIGHT * (1 - value / y_ticks[-1]), 1)

    yield f'<text y="-14" font-weight="bold">{title}</text>'
    yield f'<text x="{WIDTH / 2}" y="{HEIGHT + 33}" text-anchor="middle">hosts</text>'
    for tick in x_ticks:
        yield f'<text x="{x(tick)}" y="{HEIGHT + 17}" text-anchor="middle">{tick:g}</text>'
    for tick in y_ticks:
        yield f'<path d="M0 {y(tick)}h{WIDTH}" stroke="#ddd"/>'
        yield f'<text x="-7" y="{y(tick)}" dy="4" text-anchor="end">{tick:g}</text>'
    for series, (_, colour, dashes) in SERIES.items():
        points = [(x(hosts), y(value[series])) for hosts, value in values.items()]
        yield _line(points, colour, dashes)
        yield from (f'<circle cx="{cx}" cy="{cy}" r="3" fill="{colour}"/>' for cx, cy in points)


def _legend() -> Iterator[str]:
    for row, (label, colour, dashes) in enumerate(SERIES.values(), 2):
        yield _line([(0, 24 * row), (30, 24 * row)], colour, dashes)
        yield f'<text x="38" y="{24 * row}" dy="4">{label}</text>'


def _line(points: list[tuple[float, float]], colour: str, dashes: str) -> str:
    path = " ".join(f"{x},{y}" for x, y in points)
    return f'<polyline points="{path}" fill="none" stroke="{colour}" stroke-width="2" stroke-dasharray="{dashes}"/>'


def _ticks(maximum: float) -> list[float]:
    """Returns up to six round values that cover the range from zero to the maximum."""
    magnitude = 10.0 ** math.floor(math.log10(maximum / 5))
    step = next(magnitude * factor for factor in (1, 2, 5, 10) if magnitude * factor * 5 >= maximum)
    return [n * step for n in range(math.ceil(maximum / step) + 1)]
