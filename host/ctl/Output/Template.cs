using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Output;

/// <summary>
/// The subset of Docker's Go templates that lists need: text, tabs, <c>{{.field}}</c>, <c>{{json .field}}</c> and
/// <c>{{json .}}</c>. With a <c>table</c> prefix, tabs separate columns and headers are printed.
/// </summary>
internal sealed class Template
{
    private const string TableKeyword = "table";
    private readonly bool _isTable;
    private readonly List<List<Part>> _cells =
    [
        [],
    ];

    private Template(bool isTable) => _isTable = isTable;

    /// <summary>Returns whether a --format value is a template rather than table or json.</summary>
    public static bool IsTemplate(string? format) => format is not (null or TableKeyword or "json");

    /// <returns>The template, or an error with the invalid part, the rule and an example.</returns>
    public static (Template Template, string? Wrong) Parse(string text, JsonTypeInfo type)
    {
        var example = BuildExample(type);
        var isTable = text.StartsWith(TableKeyword + ' ', StringComparison.Ordinal);
        var (template, remaining) = (new Template(isTable), isTable ? text[TableKeyword.Length..].TrimStart() : text);
        if (!remaining.Contains("{{", StringComparison.Ordinal))
            return (template, $"'{text}' must be table, json or a template such as {example}");
        while (remaining.IndexOf("{{", StringComparison.Ordinal) is >= 0 and var open)
        {
            var end = remaining.IndexOf("}}", open, StringComparison.Ordinal);
            if (end < 0)
                return (template, $"'{remaining[open..]}' is missing its closing braces. Example: {example}");
            var (part, input) = (remaining[open..(end + 2)], remaining[(open + 2)..end].Trim());
            var isJson = input.StartsWith("json ", StringComparison.Ordinal);
            var field = isJson ? input["json ".Length..].Trim() : input;
            if (!field.StartsWith('.') || field.Any(char.IsWhiteSpace))
            {
                return (
                    template,
                    $"unsupported expression '{part}'. Templates support text, \\t, {{{{.field}}}}, "
                        + $"{{{{json .field}}}} and {{{{json .}}}}, such as {example}. Valid fields: "
                        + $"{string.Join(", ", JsonFields.GetNames(type))}"
                );
            }

            var (path, error) = JsonFields.Find(field == "." ? [] : field[1..].Split('.'), type);
            if (error is not null)
                return (template, $"'{part}': {error}. Example: {example}");
            template.Add(remaining[..open]);
            template._cells[^1].Add(new(path, isJson || path.Length == 0));
            remaining = remaining[(end + 2)..];
        }

        template.Add(remaining);
        return (template, null);
    }

    public static string BuildExample(JsonTypeInfo type) =>
        $"'{string.Join(' ', JsonFields.GetNames(type).Take(2).Select(f => $"{{{{.{f}}}}}"))}'";

    /// <param name="header">Returns a field's header in the default table, if it has one.</param>
    public void Write(IEnumerable<JsonElement> rows, OutputTarget page, Func<string, string?> header)
    {
        if (!_isTable)
        {
            foreach (var row in rows)
                page.Out.WriteLine(string.Concat(_cells[0].Select(p => p.Format(row))));
            return;
        }

        var table = new Table([.. _cells.Select(c => string.Concat(c.Select(p => p.FormatHeader(header))))]);
        foreach (var row in rows)
            table.Add([.. _cells.Select(c => string.Concat(c.Select(p => p.FormatCell(row, page.NoTruncate))))]);
        table.Write(page);
    }

    /// <summary>Appends literal text. In a table, a tab starts the next column.</summary>
    private void Add(string text)
    {
        var plain = text.Replace("\\t", "\t", StringComparison.Ordinal).Replace("\\n", "\n", StringComparison.Ordinal);
        var texts = _isTable ? plain.Split('\t') : [plain];
        _cells[^1].Add(new(texts[0]));
        _cells.AddRange(texts.Skip(1).Select(t => new List<Part> { new(t) }));
    }

    private sealed class Part(string text)
    {
        private readonly string[]? _path;
        private readonly bool _isJson;

        public Part(string[] path, bool isJson)
            : this("") => (_path, _isJson) = (path, isJson);

        public string Format(JsonElement row) =>
            _path is null ? text
            : _isJson ? JsonText.FormatCompact(JsonFields.GetValue(row, _path))
            : Table.Sanitize(JsonFields.Format(JsonFields.GetValue(row, _path)));

        public string FormatCell(JsonElement row, bool noTruncate) =>
            _path is null || _isJson ? Format(row) : JsonFields.FormatCell(row, noTruncate, _path);

        public string FormatHeader(Func<string, string?> getHeader) =>
            _path is null ? text
            : _path.Length == 0 ? "JSON"
            : getHeader(_path[^1]) ?? ToHeader(_path[^1]);

        /// <summary>Converts a field name to a header, such as networkId to NETWORK ID.</summary>
        private static string ToHeader(string name) =>
            string.Concat(name.Select(c => char.IsUpper(c) ? $" {c}" : $"{char.ToUpperInvariant(c)}"));
    }
}
