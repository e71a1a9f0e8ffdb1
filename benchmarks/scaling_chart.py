"""The chart of the benchmark scaling.py."""
WIDTH, LEFT, TOP, BAR_WIDTH_MAX, ROW_HEIGHT = 640, 95, 70, 420, 40


def chart(rates: dict[int, float], notes: dict[int, str], subtitle: str) -> str:
    """Returns an SVG image with a bar for each number of nodes. Its own background makes it legible on dark pages."""
    height, title = TOP + ROW_HEIGHT * len(rates) + 8, "Clients served per second"
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
             f'viewBox="0 0 {WIDTH} {height}" role="img" font-family="sans-serif" font-size="14" fill="#1f2328">',
             f"<title>{title}</title>", '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
             f'<text x="16" y="28" font-size="16" font-weight="bold">{title}</text>',
             f'<text x="16" y="50" fill="#59636e">{subtitle}</text>']
    for row, (nodes, rate) in enumerate(rates.items()):
        top, width = TOP + ROW_HEIGHT * row, round(BAR_WIDTH_MAX * rate / max(rates.values()))
        lines += [f'<text x="{LEFT - 10}" y="{top + 19}" text-anchor="end">{nodes} nodes</text>',
                  f'<rect x="{LEFT}" y="{top}" width="{width}" height="28" fill="#0969da"/>',
                  f'<text x="{LEFT + width + 8}" y="{top + 19}">{rate:.1f} ({rate / rates[min(rates)]:.2f}×)</text>']
        if nodes in notes:
            lines.append(f'<text x="{LEFT + 8}" y="{top + 19}" font-size="12" fill="#fff">{notes[nodes]}</text>')
    return "\n".join([*lines, "</svg>", ""])
