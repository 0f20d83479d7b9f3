using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Output;

/// <summary>
/// The subset of Docker's Go templates that lists need: text, tabs, <c>{{.field}}</c>, <c>{{json .field}}</c> and
/// <c>{{json .}}</c>. With a <c>table</c> prefix, tabs separate columns and headers are printed.
/// </summary>
internal sealed class Template
{
    private const string TableWord = "table";
    private readonly bool _isTable;
    private readonly List<List<Part>> _cells =
    [
        [],
    ];

    private Template(bool isTable) => _isTable = isTable;

    /// <summary>Returns whether a --format value is a template rather than table or json.</summary>
    public static bool IsOne(string? format) => format is not (null or TableWord or "json");

    /// <returns>The template, or an error with the invalid part, the rule and an example.</returns>
    public static (Template Template, string? Wrong) Read(string text, JsonTypeInfo type)
    {
        var example = Example(type);
        var isTable = text.StartsWith(TableWord + ' ', StringComparison.Ordinal);
        var (template, rest) = (new Template(isTable), isTable ? text[TableWord.Length..].TrimStart() : text);
        if (!rest.Contains("{{", StringComparison.Ordinal))
            return (template, $"'{text}' must be table, json or a template such as {example}");
        while (rest.IndexOf("{{", StringComparison.Ordinal) is >= 0 and var open)
        {
            var end = rest.IndexOf("}}", open, StringComparison.Ordinal);
            if (end < 0)
                return (template, $"'{rest[open..]}' is missing its closing braces. Example: {example}");
            var (part, typed) = (rest[open..(end + 2)], rest[(open + 2)..end].Trim());
            var isJson = typed.StartsWith("json ", StringComparison.Ordinal);
            var field = isJson ? typed["json ".Length..].Trim() : typed;
            if (!field.StartsWith('.') || field.Any(char.IsWhiteSpace))
            {
                return (
                    template,
                    $"unsupported expression '{part}'. Templates support text, \\t, {{{{.field}}}}, "
                        + $"{{{{json .field}}}} and {{{{json .}}}}, such as {example}. Valid fields: "
                        + $"{string.Join(", ", JsonFields.Of(type))}"
                );
            }

            var (path, wrong) = JsonFields.Find(field == "." ? [] : field[1..].Split('.'), type);
            if (wrong is not null)
                return (template, $"'{part}': {wrong}. Example: {example}");
            template.Add(rest[..open]);
            template._cells[^1].Add(new(path, isJson || path.Length == 0));
            rest = rest[(end + 2)..];
        }

        template.Add(rest);
        return (template, null);
    }

    public static string Example(JsonTypeInfo type) =>
        $"'{string.Join(' ', JsonFields.Of(type).Take(2).Select(f => $"{{{{.{f}}}}}"))}'";

    /// <param name="header">Returns a field's header in the default table, if it has one.</param>
    public void Write(IEnumerable<JsonElement> rows, Page page, Func<string, string?> header)
    {
        if (!_isTable)
        {
            foreach (var row in rows)
                page.Out.WriteLine(string.Concat(_cells[0].Select(p => p.Text(row))));
            return;
        }

        var table = new Table([.. _cells.Select(c => string.Concat(c.Select(p => p.Header(header))))]);
        foreach (var row in rows)
            table.Add([.. _cells.Select(c => string.Concat(c.Select(p => p.Cell(row, page.IsWhole))))]);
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

        public string Text(JsonElement row) =>
            _path is null ? text
            : _isJson ? JsonText.Line(JsonFields.Value(row, _path))
            : Table.Printable(JsonFields.Text(JsonFields.Value(row, _path)));

        public string Cell(JsonElement row, bool isWhole) =>
            _path is null || _isJson ? Text(row) : JsonFields.Cell(row, isWhole, _path);

        public string Header(Func<string, string?> known) =>
            _path is null ? text
            : _path.Length == 0 ? "JSON"
            : known(_path[^1]) ?? Spaced(_path[^1]);

        /// <summary>Converts a field name to a header, such as networkId to NETWORK ID.</summary>
        private static string Spaced(string name) =>
            string.Concat(name.Select(c => char.IsUpper(c) ? $" {c}" : $"{char.ToUpperInvariant(c)}"));
    }
}
