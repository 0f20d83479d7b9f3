"""Draws panels of horizontal bars as SVG. Each panel has its own linear scale, which starts at zero."""
from collections.abc import Iterator
from typing import NamedTuple
from xml.sax.saxutils import escape

COLUMNS = 2
PANEL_WIDTH, LABEL_WIDTH, BAR_WIDTH = 490, 175, 140
LINE_HEIGHT, MARGIN = 18, 12
OUR_COLOUR, PEER_COLOUR = "#0b62a4", "#a9b1ba"


class Bar(NamedTuple):
    label: str
    value: float
    is_ours: bool
    note: str = ""


class Panel(NamedTuple):
    title: str
    bars: list[Bar]


def render(title: str, caption: str, panels: list[Panel]) -> str:
    body, top = [], 2 * LINE_HEIGHT + 2 * MARGIN
    for first in range(0, len(panels), COLUMNS):
        row = panels[first:first + COLUMNS]
        for column, panel in enumerate(row):
            body += [f'<g transform="translate({MARGIN + column * PANEL_WIDTH} {top})">', *_draw(panel), "</g>"]
        top += LINE_HEIGHT * (1 + max(len(panel.bars) for panel in row)) + MARGIN
    width = COLUMNS * PANEL_WIDTH + MARGIN
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {top}" font-family="sans-serif" font-size="12">',
        f"<title>{escape(title)}</title>",
        '<rect width="100%" height="100%" fill="white"/>',
        f'<text x="{MARGIN}" y="{2 * MARGIN}" font-size="15" font-weight="bold">{escape(title)}</text>',
        f'<text x="{MARGIN}" y="{2 * MARGIN + LINE_HEIGHT}" fill="#555">{escape(caption)}</text>',
        *body, "</svg>\n"])


def _draw(panel: Panel) -> Iterator[str]:
    yield f'<text y="12" font-weight="bold">{escape(panel.title)}</text>'
    longest = max(bar.value for bar in panel.bars) or 1
    for line, bar in enumerate(panel.bars, 1):
        y, length = line * LINE_HEIGHT, round(BAR_WIDTH * max(0, bar.value) / longest, 1)
        colour = OUR_COLOUR if bar.is_ours else PEER_COLOUR
        value = f"{bar.value:,.0f}" if bar.value >= 100 else f"{bar.value:.3g}"
        note = f'<tspan dx="6" fill="#555">{escape(bar.note)}</tspan>' if bar.note else ""
        yield f'<text x="{LABEL_WIDTH - 6}" y="{y + 12}" text-anchor="end">{escape(bar.label)}</text>'
        yield f'<rect x="{LABEL_WIDTH}" y="{y + 1}" width="{length}" height="14" fill="{colour}"/>'
        yield f'<text x="{LABEL_WIDTH + length + 5:g}" y="{y + 12}">{value}{note}</text>'
