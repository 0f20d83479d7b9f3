namespace IpvlanActors.Ctl.Output;

/// <summary>
/// A Docker-style table with uppercase headers, three spaces between columns, and no borders or trailing spaces. On a
/// terminal it is fitted to the window width.
/// </summary>
internal sealed class Table(params string[] headers)
{
    public const int Gap = 3;
    private const int ShortIdLength = 12;

    /// <summary>The column gap used when space is tight.</summary>
    private const int SmallGap = 2;

    /// <summary>The minimum useful column width.</summary>
    private const int MinColumnWidth = 10;

    private static readonly string[] UntruncatedColumns =
    [
        "NETWORK ID",
        "ENDPOINT ID",
        "SUBNETS",
        "ADDRESSES",
        "PREFIX",
        "BLOCK",
    ];
    private static readonly string[] StateColumns = ["STATE", "STATUS", "KERNEL", "LEVEL"];

    private readonly List<string[]> _rows = [];

    /// <summary>Shortens an ID for display. JSON and --quiet output use the full ID.</summary>
    public static string ShortenId(string id) => id.Length > ShortIdLength ? id[..ShortIdLength] : id;

    /// <summary>Returns a display name, or the object's own name if it has none.</summary>
    public static string Prefer(string? displayName, string name) =>
        string.IsNullOrEmpty(displayName) ? name : displayName;

    public void Add(params string[] cells) => _rows.Add([.. cells.Select(Sanitize)]);

    public void Write(OutputTarget page)
    {
        var widths = headers.Select((h, c) => _rows.Select(r => r[c].Length).Append(h.Length).Max()).ToArray();
        var gap = page.Width is { } maxWidth ? Fit(widths, maxWidth) : Gap;
        if (gap is null)
        {
            WriteVertically(page);
            return;
        }

        Write(headers, widths, gap.Value, page with { Colours = false });
        foreach (var row in _rows)
            Write(row, widths, gap.Value, page);
    }

    /// <summary>Sanitizes control characters, because names and reasons may come from other hosts.</summary>
    public static string Sanitize(string text) => PrintableText.Sanitize(text);

    /// <summary>Wraps sentences and lists, and truncates words that are wider than the column.</summary>
    public static IReadOnlyList<string> Wrap(string text, int width)
    {
        var lines = new List<string>();
        foreach (var part in SplitWords(text))
        {
            if (lines.Count > 0 && $"{lines[^1]}{part}".TrimEnd().Length <= width)
                lines[^1] += part;
            else
                lines.Add(part);
        }

        return [.. lines.Select(l => l.TrimEnd()).Select(l => l.Length > width ? $"{l[..(width - 1)]}…" : l)];
    }

    /// <summary>Splits the text after each space or comma.</summary>
    private static IEnumerable<string> SplitWords(string text)
    {
        for (var start = 0; start < text.Length; )
        {
            var end = text.AsSpan(start).IndexOfAny(' ', ',') is >= 0 and var at ? start + at + 1 : text.Length;
            yield return text[start..end];
            start = end;
        }
    }

    /// <summary>Shrinks the columns to fit, widest first.</summary>
    /// <returns>The column gap, or null if the columns cannot fit.</returns>
    private int? Fit(int[] widths, int maxWidth)
    {
        var (gaps, minWidths) = (widths.Length - 1, widths.Select(GetMinWidth).ToArray());
        if (widths.Sum() + (Gap * gaps) <= maxWidth)
            return Gap;
        for (var excess = widths.Sum() + (SmallGap * gaps) - maxWidth; excess > 0; excess--)
        {
            var shrinkable = Enumerable.Range(0, widths.Length).Where(c => widths[c] > minWidths[c]).ToArray();
            if (shrinkable.Length == 0)
                return null;
            widths[shrinkable.MaxBy(c => widths[c])]--;
        }

        return SmallGap;
    }

    /// <summary>Returns a column's minimum width. IDs and addresses are useless when truncated.</summary>
    private int GetMinWidth(int width, int column) =>
        Math.Max(
            headers[column].Length,
            UntruncatedColumns.Contains(headers[column])
                ? _rows.SelectMany(r => SplitWords(r[column])).Select(p => p.Length).DefaultIfEmpty().Max()
                : Math.Min(width, MinColumnWidth)
        );

    private void Write(string[] row, int[] widths, int gap, OutputTarget page)
    {
        var cells = row.Select((cell, c) => Wrap(cell, widths[c])).ToArray();
        for (var line = 0; line < cells.Max(c => c.Count); line++)
        {
            var text = cells.Select(
                (cell, c) =>
                {
                    var part = cell.ElementAtOrDefault(line) ?? "";
                    var padding = new string(' ', widths[c] + gap - part.Length);
                    return page.Colours && part.Length > 0 && StateColumns.Contains(headers[c])
                        ? StateColours.Colourize(part, StateColours.GetSeverity(row[c])) + padding
                        : part + padding;
                }
            );
            page.Out.WriteLine(string.Concat(text).TrimEnd());
        }
    }

    private void WriteVertically(OutputTarget page)
    {
        foreach (var row in _rows)
        {
            if (row != _rows[0])
                page.Out.WriteLine();
            row.Index()
                .Aggregate(new Fields(), (fields, cell) => fields.Add(headers[cell.Index], cell.Item))
                .Write(page);
        }
    }
}

/// <summary>An output target. Only terminals have a width and colours, because scripts parse files and pipes.</summary>
/// <param name="Width">The maximum width, or null for no limit.</param>
/// <param name="NoTruncate">Whether to disable all truncation, including that of IDs.</param>
internal sealed record OutputTarget(TextWriter Out, int? Width = null, bool Colours = false, bool NoTruncate = false);
