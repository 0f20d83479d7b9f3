using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// Implements a list command from a JSON row type and its columns, including --filter, --quiet, --no-trunc, --format
/// and --watch.
/// </summary>
/// <param name="keys">
/// The help text's name for the first column's values, such as "IDs". --quiet prints only that column.
/// </param>
internal sealed class ListCommandBuilder<T>(
    Func<ContractJson, JsonTypeInfo<T>> type,
    string keys,
    params Column[] columns
)
{
    /// <summary>The response property that holds the rows, or empty if the response is the list itself.</summary>
    public string RowsProperty { get; init; } = "";

    /// <summary>Writes notes about the list's completeness to stderr, after the list itself.</summary>
    public Func<Session, Task>? WriteNotes { get; init; }

    /// <summary>The option that selects this list, if its rows come from a replay.</summary>
    public ReplayOption? Replay { get; init; }

    /// <summary>Replaces the text of some fields in tables. Each function receives the whole row.</summary>
    public Dictionary<string, Func<JsonElement, string>> Formatters { get; } = [];

    private JsonTypeInfo<T> Type => type(ContractJson.Default);

    /// <summary>Adds the standard list options and action to a command.</summary>
    /// <param name="path">Returns the API path of the list.</param>
    /// <param name="selectVariant">Returns a list with other columns if the options call for one, or null.</param>
    public Verb Build(
        Verb verb,
        GlobalOptions globals,
        Func<Session, string> path,
        Func<Session, ListCommandBuilder<T>?>? selectVariant = null
    )
    {
        var filter = FilterOptionFactory.Create(() => Type, GetAllowedValues, "-f");
        var quiet = Flags.Switch("--quiet", $"Only print {keys}", aliases: "-q");
        var noTruncate = Flags.Switch("--no-trunc", "Do not truncate IDs or fit tables to the terminal width");
        var watch = Flags.Switch("--watch", "Refresh every second until Ctrl-C is pressed", aliases: "-w");
        verb.Validators.Add(result =>
        {
            if (
                result.GetValue(quiet)
                && result.GetResult(globals.Format) is { Tokens: [{ Value: var format }] }
                && Template.IsTemplate(format)
            )
            {
                result.AddError($"--quiet: cannot be combined with --format '{format}'");
            }
        });
        return verb.With(filter, quiet, noTruncate, watch)
            .WithAction(globals, s =>
            {
                var options = new ListCommandOptions(
                    path(s),
                    Filter.Parse(s.Get(filter) ?? [], Type),
                    s.Get(quiet),
                    s.Get(noTruncate)
                );
                var list = selectVariant?.Invoke(s) ?? this;
                if (s.Get(watch) && list.Replay is not null)
                {
                    return Task.FromResult(
                        s.ReportError("--watch: cannot be combined with --at", "usage", ExitCode.Usage)
                    );
                }

                return s.Get(watch) ? list.Watch(s, options) : list.RunOnce(s, options);
            });
    }

    /// <summary>Writes only the table, for embedding in other output.</summary>
    public void Render(IEnumerable<T> items, OutputTarget page) =>
        Render(items.Select(i => JsonSerializer.SerializeToElement(i, Type)).ToList(), page);

    private async Task<int> RunOnce(Session session, ListCommandOptions options)
    {
        var exitCode = await session.SendAndHandle(HttpMethod.Get, options.Path, null, body =>
        {
            Write(session, options, body, session.Out);
            if (Replay?.GetPath(session) is not null)
                ReplayOption.WriteNotes(session, body);
            return ExitCode.Success;
        });
        if (exitCode == ExitCode.Success && WriteNotes is not null)
            await WriteNotes(session);
        return exitCode;
    }

    /// <summary>
    /// Refreshes the list repeatedly. While the node is unreachable, the last result stays on screen.
    /// </summary>
    private async Task<int> Watch(Session session, ListCommandOptions options)
    {
        if (session.Environment.Terminal() is null)
        {
            return session.ReportError(
                "--watch requires a terminal. In scripts, use 'ipvlanctl events --follow --format json'",
                "usage",
                ExitCode.Usage
            );
        }

        var response = await session.SendWithProgress(HttpMethod.Get, options.Path);
        return response is NodeCallSuccess(var body)
            ? await session.CatchInvalidResponse(() => Watch(session, options, body))
            : session.ReportError(response);
    }

    private async Task<int> Watch(Session session, ListCommandOptions options, byte[] body)
    {
        var shown = RenderToString(session, options, body);
        using var screen = new Screen(session.Environment);
        for (var errorText = ""; !screen.Interrupted.IsCancellationRequested; )
        {
            screen.Show($"{DateTimeOffset.UtcNow:u}  Press Ctrl-C to exit{errorText}\n\n{shown}");
            await screen.Wait(session.Environment.WatchInterval);
            var request = session.Send(HttpMethod.Get, options.Path);
            await Task.WhenAny(request, Task.Delay(Timeout.Infinite, screen.Interrupted));
            if (!request.IsCompleted)
                break;
            (shown, errorText) = await request switch
            {
                NodeCallSuccess(var next) => (RenderToString(session, options, next), ""),
                NodeCallError(var reasons) => (shown, $"\n{reasons[0].Text.TrimEnd('.')}. Last known state:"),
                _ => (shown, "\nipvland is unreachable. Last known state:"),
            };
        }

        return ExitCode.Success;
    }

    private string RenderToString(Session session, ListCommandOptions options, byte[] body)
    {
        using var text = new StringWriter();
        Write(session, options, body, text);
        return text.ToString();
    }

    private void Write(Session session, ListCommandOptions options, byte[] body, TextWriter output)
    {
        var page = session.CreateOutput(output, options.NoTruncate);
        using var document = JsonDocument.Parse(body);
        var list =
            RowsProperty.Length == 0 ? document.RootElement : JsonFields.GetValue(document.RootElement, RowsProperty);
        if (list.ValueKind != JsonValueKind.Array)
            throw new JsonException();
        var rows = list.EnumerateArray().Where(options.Filter.Matches);
        if (session.Json && !options.IsQuiet)
        {
            output.Write(JsonText.FormatArray(rows));
            return;
        }

        // Fail on incomplete rows instead of printing a table with missing cells.
        var validRows = rows.Where(r => Session.Read(r, type) is not null).ToList();
        if (options.IsQuiet)
        {
            WriteKeys(
                validRows.Select(r => JsonFields.Format(JsonFields.GetValue(r, columns[0].Field))),
                session.Json,
                output
            );
        }
        else if (session.Template is { } template)
        {
            template.Write(validRows, page, field => columns.FirstOrDefault(c => c.Field == field)?.Header);
        }
        else
        {
            Render(validRows, page);
        }
    }

    private static void WriteKeys(IEnumerable<string> values, bool json, TextWriter output) =>
        output.Write(json ? JsonText.FormatArray(values) : string.Concat(values.Select(k => $"{Table.Sanitize(k)}\n")));

    private void Render(List<JsonElement> rows, OutputTarget page)
    {
        var shown = columns.Where(c => !c.IsOptional || rows.Exists(row => HasContent(row, c.Field))).ToList();
        var table = new Table([.. shown.Select(c => c.Header)]);
        foreach (var row in rows)
            table.Add([.. shown.Select(c => FormatCell(c, row, page))]);
        table.Write(page);
    }

    private static bool HasContent(JsonElement row, string field) =>
        JsonFields.GetValue(row, field) is var value
        && (
            value.ValueKind is JsonValueKind.True or JsonValueKind.Number
            || (value.ValueKind == JsonValueKind.String && !value.ValueEquals(""))
            || (value.ValueKind == JsonValueKind.Array && value.GetArrayLength() > 0)
        );

    private string FormatCell(Column column, JsonElement row, OutputTarget page) =>
        Formatters.TryGetValue(column.Field, out var format)
            ? format(row)
            : JsonFields.FormatCell(row, page.NoTruncate, SelectField(column, row));

    private static string SelectField(Column column, JsonElement row) =>
        column.PreferredField is { } preferred
        && JsonFields.GetValue(row, preferred) is { ValueKind: JsonValueKind.String } value
        && !value.ValueEquals("")
            ? preferred
            : column.Field;

    private IReadOnlyList<string> GetAllowedValues(string field) =>
        columns.FirstOrDefault(c => c.Field == field)?.AllowedValues ?? [];

    /// <summary>The options of one invocation.</summary>
    private sealed record ListCommandOptions(string Path, Filter Filter, bool IsQuiet, bool NoTruncate);
}
