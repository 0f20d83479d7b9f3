using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Ctl.Output;

/// <summary>
/// A Docker-style table with uppercase headers, three spaces between columns, and no borders or trailing spaces. On a
/// terminal it is fitted to the window width.
/// </summary>
internal sealed class Table(params string[] headers)
{
    public const int Gap = 3;
    private const int ShortId = 12;

    /// <summary>The column gap used when space is tight.</summary>
    private const int SmallGap = 2;

    /// <summary>The minimum useful column width.</summary>
    private const int Readable = 10;

    private static readonly string[] Exact = ["NETWORK ID", "ENDPOINT ID", "SUBNETS", "ADDRESSES", "PREFIX", "BLOCK"];
    private static readonly string[] States = ["STATE", "STATUS", "KERNEL", "LEVEL"];

    private readonly List<string[]> _rows = [];

    /// <summary>Shortens an ID for display. JSON and --quiet output use the full ID.</summary>
    public static string Short(string id) => id.Length > ShortId ? id[..ShortId] : id;

    public void Add(params string[] cells) => _rows.Add([.. cells.Select(Printable)]);

    public void Write(Page page)
    {
        var widths = headers.Select((h, c) => _rows.Select(r => r[c].Length).Append(h.Length).Max()).ToArray();
        var gap = page.Width is { } room ? Fit(widths, room) : Gap;
        if (gap is null)
        {
            WriteOneByOne(page);
            return;
        }

        Write(headers, widths, gap.Value, page with { Colours = false });
        foreach (var row in _rows)
            Write(row, widths, gap.Value, page);
    }

    /// <summary>Sanitizes control characters, because names and reasons may come from other hosts.</summary>
    public static string Printable(string text) => PrintableText.Of(text);

    /// <summary>Wraps sentences and lists, and truncates words that are wider than the column.</summary>
    public static IReadOnlyList<string> Fold(string text, int width)
    {
        var lines = new List<string>();
        foreach (var part in Parts(text))
        {
            if (lines.Count > 0 && $"{lines[^1]}{part}".TrimEnd().Length <= width)
                lines[^1] += part;
            else
                lines.Add(part);
        }

        return [.. lines.Select(l => l.TrimEnd()).Select(l => l.Length > width ? $"{l[..(width - 1)]}…" : l)];
    }

    /// <summary>Splits the text after each space or comma.</summary>
    private static IEnumerable<string> Parts(string text)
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
    private int? Fit(int[] widths, int room)
    {
        var (gaps, least) = (widths.Length - 1, widths.Select(Least).ToArray());
        if (widths.Sum() + (Gap * gaps) <= room)
            return Gap;
        for (var over = widths.Sum() + (SmallGap * gaps) - room; over > 0; over--)
        {
            var wide = Enumerable.Range(0, widths.Length).Where(c => widths[c] > least[c]).ToArray();
            if (wide.Length == 0)
                return null;
            widths[wide.MaxBy(c => widths[c])]--;
        }

        return SmallGap;
    }

    /// <summary>Returns a column's minimum width. IDs and addresses are useless when truncated.</summary>
    private int Least(int width, int column) =>
        Math.Max(
            headers[column].Length,
            Exact.Contains(headers[column])
                ? _rows.SelectMany(r => Parts(r[column])).Select(p => p.Length).DefaultIfEmpty().Max()
                : Math.Min(width, Readable)
        );

    private void Write(string[] row, int[] widths, int gap, Page page)
    {
        var cells = row.Select((cell, c) => Fold(cell, widths[c])).ToArray();
        for (var line = 0; line < cells.Max(c => c.Count); line++)
        {
            var text = cells.Select(
                (cell, c) =>
                {
                    var part = cell.ElementAtOrDefault(line) ?? "";
                    var padding = new string(' ', widths[c] + gap - part.Length);
                    return page.Colours && part.Length > 0 && States.Contains(headers[c])
                        ? Moods.Coloured(part, Moods.Of(row[c])) + padding
                        : part + padding;
                }
            );
            page.Out.WriteLine(string.Concat(text).TrimEnd());
        }
    }

    private void WriteOneByOne(Page page)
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
