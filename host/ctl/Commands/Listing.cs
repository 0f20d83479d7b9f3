using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Ctl.Output;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Commands;

/// <summary>A table column of a list command.</summary>
/// <param name="Field">The JSON field to display.</param>
/// <param name="Words">The allowed values if they form a fixed set.</param>
internal sealed record Column(string Header, string Field, params IReadOnlyList<string> Words)
{
    /// <summary>An optional formatter that replaces the field's text in tables.</summary>
    public Func<JsonElement, string>? Text { get; init; }

    public string Cell(JsonElement row, Page page) =>
        Text is null ? JsonFields.Cell(row, page.IsWhole, Field) : Text(row);
}

/// <summary>
/// Implements a list command from a JSON row type and its columns, including --filter, --quiet, --no-trunc, --format
/// and --watch.
/// </summary>
/// <param name="keys">Describes the first column's values, which --quiet prints.</param>
internal sealed class Listing<T>(Func<ContractJson, JsonTypeInfo<T>> type, string keys, params Column[] columns)
{
    /// <summary>The response property that holds the rows, or empty if the response is the list itself.</summary>
    public string Within { get; init; } = "";

    private JsonTypeInfo<T> Type => type(ContractJson.Default);

    /// <summary>Adds the standard list options and action to a command.</summary>
    /// <param name="path">Returns the API path of the list.</param>
    public Verb Build(Verb verb, Globals globals, Func<Session, string> path)
    {
        var filter = Filtering.Option(() => Type, Words, "-f");
        var quiet = Flags.Switch("--quiet", $"Only print {keys}", aliases: "-q");
        var whole = Flags.Switch("--no-trunc", "Do not truncate IDs or fit tables to the terminal width");
        var watch = Flags.Switch("--watch", "Refresh every second until Ctrl-C is pressed", aliases: "-w");
        verb.Validators.Add(result =>
        {
            if (
                result.GetValue(quiet)
                && result.GetResult(globals.Format) is { Tokens: [{ Value: var format }] }
                && Template.IsOne(format)
            )
            {
                result.AddError($"--quiet: cannot be combined with --format '{format}'");
            }
        });
        return verb.With(filter, quiet, whole, watch)
            .Does(globals, s =>
            {
                var wish = new Wish(path(s), Filter.Of(s.Get(filter) ?? [], Type), s.Get(quiet), s.Get(whole));
                return s.Get(watch) ? Watch(s, wish) : Once(s, wish);
            });
    }

    /// <summary>Writes only the table, for embedding in other output.</summary>
    public void Draw(IEnumerable<T> items, Page page) =>
        Draw(items.Select(i => JsonSerializer.SerializeToElement(i, Type)), page);

    private Task<int> Once(Session session, Wish wish) => session.Ask(HttpMethod.Get, wish.Path, null, body =>
        {
            Write(session, wish, body, session.Out);
            return ExitCode.Done;
        });

    /// <summary>
    /// Refreshes the list repeatedly. While the node is unreachable, the last result stays on screen.
    /// </summary>
    private async Task<int> Watch(Session session, Wish wish)
    {
        if (session.Around.Terminal() is null)
        {
            return session.Complain(
                "--watch requires a terminal. In scripts, use 'ipvlanctl events --follow --format json'",
                "usage",
                ExitCode.Usage
            );
        }

        var answer = await session.SendAndWait(HttpMethod.Get, wish.Path);
        return answer is Answered(var body)
            ? await session.Reading(() => Watch(session, wish, body))
            : session.Complain(answer);
    }

    private async Task<int> Watch(Session session, Wish wish, byte[] body)
    {
        var shown = Text(session, wish, body);
        using var screen = new Screen(session.Around);
        for (var trouble = ""; !screen.Ended.IsCancellationRequested; )
        {
            screen.Show($"{DateTimeOffset.UtcNow:u}  Press Ctrl-C to exit{trouble}\n\n{shown}");
            await screen.Wait(session.Around.Again);
            var asked = session.Send(HttpMethod.Get, wish.Path);
            await Task.WhenAny(asked, Task.Delay(Timeout.Infinite, screen.Ended));
            if (!asked.IsCompleted)
                break;
            (shown, trouble) = await asked switch
            {
                Answered(var next) => (Text(session, wish, next), ""),
                Declined(var reasons) => (shown, $"\n{reasons[0].Text.TrimEnd('.')}. Last known state:"),
                _ => (shown, "\nipvland is unreachable. Last known state:"),
            };
        }

        return ExitCode.Done;
    }

    private string Text(Session session, Wish wish, byte[] body)
    {
        using var text = new StringWriter();
        Write(session, wish, body, text);
        return text.ToString();
    }

    private void Write(Session session, Wish wish, byte[] body, TextWriter output)
    {
        var page = session.On(output, wish.IsWhole);
        using var document = JsonDocument.Parse(body);
        var list = Within.Length == 0 ? document.RootElement : JsonFields.Value(document.RootElement, Within);
        if (list.ValueKind != JsonValueKind.Array)
            throw new JsonException();
        var rows = list.EnumerateArray().Where(wish.Filter.Takes);
        if (session.Json && !wish.IsQuiet)
        {
            output.Write(JsonText.Array(rows));
            return;
        }

        // Fail on incomplete rows instead of printing a table with missing cells.
        var whole = rows.Where(r => Session.Read(r, type) is not null).ToList();
        if (wish.IsQuiet)
            WriteKeys(whole.Select(r => JsonFields.Text(JsonFields.Value(r, columns[0].Field))), session.Json, output);
        else if (session.Template is { } template)
            template.Write(whole, page, field => columns.FirstOrDefault(c => c.Field == field)?.Header);
        else
            Draw(whole, page);
    }

    private static void WriteKeys(IEnumerable<string> all, bool json, TextWriter output) =>
        output.Write(json ? JsonText.Array(all) : string.Concat(all.Select(k => $"{Table.Printable(k)}\n")));

    private void Draw(IEnumerable<JsonElement> rows, Page page)
    {
        var table = new Table([.. columns.Select(c => c.Header)]);
        foreach (var row in rows)
            table.Add([.. columns.Select(c => c.Cell(row, page))]);
        table.Write(page);
    }

    private IReadOnlyList<string> Words(string field) => columns.FirstOrDefault(c => c.Field == field)?.Words ?? [];

    /// <summary>The options of one invocation.</summary>
    private sealed record Wish(string Path, Filter Filter, bool IsQuiet, bool IsWhole);
}
