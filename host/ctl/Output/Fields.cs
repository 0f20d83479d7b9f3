namespace IpvlanActors.Ctl.Output;

/// <summary>Prints an object with one line per property, omitting empty values.</summary>
internal sealed class Fields
{
    private readonly List<(string Name, string Value)> _lines = [];

    public Fields Add(string name, string? value)
    {
        if (!string.IsNullOrEmpty(value))
            _lines.Add((name, value));
        return this;
    }

    public Fields Add(string name, IEnumerable<string> values) =>
        values.Aggregate(this, (fields, value) => fields.Add(name, value));

    public Fields Add(string name, IReadOnlyDictionary<string, string> pairs) =>
        Add(name, pairs.Select(p => $"{p.Key}={p.Value}"));

    public Fields Add(string name, DateTimeOffset time) => Add(name, time.UtcDateTime.ToString("u"));

    /// <summary>Writes the lines, omitting a name that repeats the previous one.</summary>
    public void Write(OutputTarget page)
    {
        var width = _lines.Count == 0 ? 0 : _lines.Max(l => l.Name.Length + 1) + Table.Gap;
        var last = "";
        foreach (var (name, value) in _lines)
        {
            page.Out.WriteLine($"{(name == last ? "" : name + ":").PadRight(width)}{Table.Sanitize(value)}");
            last = name;
        }
    }
}
