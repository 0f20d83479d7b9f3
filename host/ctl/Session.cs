using System.CommandLine;
using System.Diagnostics;
using System.Net.ServerSentEvents;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Ctl.Output;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Ctl;

/// <summary>The context of one command invocation: its parsed arguments, node connection and output streams.</summary>
internal sealed class Session : IDisposable
{
    /// <summary>Rejects incomplete responses, rather than printing a table with missing cells.</summary>
    private static readonly ContractJson Contract = new(
        new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
            RespectNullableAnnotations = true,
            RespectRequiredConstructorParameters = true,
        }
    );

    private static readonly ProblemReason NotUnderstood = new(
        "reply",
        "invalid response from ipvland. Run 'ipvlanctl version' to check that both programs are the same version"
    );

    private readonly string? _format;
    private readonly NodeClient _node;
    private readonly CancellationToken _cancel;

    public Session(ParseResult parsed, Globals globals, CancellationToken cancel)
    {
        Parsed = parsed;
        _cancel = cancel;
        _format = parsed.GetValue(globals.Format);
        if (Template.IsOne(_format) && Command.Fields is { } fields)
            Template = Template.Read(_format!, fields(ContractJson.Default)).Template;
        Around = globals.Around;
        var named = parsed.GetValue(globals.Socket) ?? Around.Variable(Globals.SocketVariable);
        _node = new NodeClient(string.IsNullOrEmpty(named) ? Globals.DefaultSocket : named, Around.Patience);
    }

    public Surroundings Around { get; }

    public ParseResult Parsed { get; }

    public TextWriter Out => Around.Out;

    public bool Json => _format == "json";

    /// <summary>Whether <c>inspect</c> prints JSON, which is the default as in Docker.</summary>
    public bool JsonUnlessTable => _format != "table";

    /// <summary>The validated --format template, or null for table and json.</summary>
    public Template? Template { get; }

    public Page Page => On(Out);

    private Verb Command => (Verb)Parsed.CommandResult.Command;

    public T? Get<T>(Option<T> option) => Parsed.GetValue(option);

    public T Get<T>(Argument<T> argument) => Parsed.GetRequiredValue(argument);

    public static string Escape(string text) => Uri.EscapeDataString(text);

    /// <summary>Creates a page for text that will eventually be written to standard output.</summary>
    public Page On(TextWriter output, bool isWhole = false) =>
        Around.Terminal() is { } terminal
            ? new(output, isWhole ? null : terminal.Width, HasColours, isWhole)
            : new(output, IsWhole: isWhole);

    /// <summary>Whether to use colours on a terminal. Honours NO_COLOR (no-color.org).</summary>
    public bool HasColours => string.IsNullOrEmpty(Around.Variable("NO_COLOR")) && Around.TerminalType is not "dumb";

    public Task<Answer> Send(HttpMethod method, string path) => _node.Send(method, path, null, _cancel);

    /// <summary>Sends a request and shows progress on the terminal while waiting.</summary>
    public Task<Answer> SendAndWait(HttpMethod method, string path, byte[]? request = null) =>
        Progress.Watch(
            () => _node.Send(method, path, request, _cancel),
            () => Task.FromResult(_node.IsPutOff ? "ipvland is busy, retrying" : Command.Waiting),
            Around
        );

    /// <summary>Sends a GET request and prints the response as JSON or formatted text.</summary>
    public Task<int> Show<T>(string path, Func<ContractJson, JsonTypeInfo<T>> type, Action<T, Page> draw) =>
        Ask(HttpMethod.Get, path, null, body => Draw(body, Json, type, draw));

    /// <summary>Sends a POST request and prints the response as JSON, or only its identifier.</summary>
    public Task<int> Make<TRequest, T>(
        string path,
        TRequest request,
        Func<ContractJson, (JsonTypeInfo<TRequest> Request, JsonTypeInfo<T> Reply)> types,
        Func<T, string> id
    ) =>
        Ask(
            HttpMethod.Post,
            path,
            JsonSerializer.SerializeToUtf8Bytes(request, types(ContractJson.Default).Request),
            body =>
                Draw(body, Json, c => types(c).Reply, (reply, page) => page.Out.WriteLine(Table.Printable(id(reply))))
        );

    /// <summary>Sends a change request and echoes the name of its subject, as Docker does.</summary>
    /// <param name="how">Returns the progress text for a terminal.</param>
    public async Task<int> Do(HttpMethod method, string path, string done, Func<Task<string>>? how = null) =>
        Told(
            await (how is null ? SendAndWait(method, path) : Progress.Watch(() => Send(method, path), how, Around)),
            body => Print(Json ? JsonText.Of(body) : $"{PrintableText.Of(done)}\n")
        );

    /// <summary>Runs the action for each name. Continues after errors unless the node is unreachable.</summary>
    public static async Task<int> Each(IEnumerable<string> names, Func<string, Task<int>> act)
    {
        var worst = ExitCode.Done;
        foreach (var name in names)
        {
            worst = Math.Max(worst, await act(name));
            if (worst == ExitCode.Unreachable)
                break;
        }

        return worst;
    }

    public async Task<int> Ask(HttpMethod method, string path, byte[]? request, Func<byte[], int> answered) =>
        Told(await SendAndWait(method, path, request), answered);

    private int Told(Answer answer, Func<byte[], int> answered) =>
        answer is Answered(var body) ? Reading(() => answered(body)) : Complain(answer);

    /// <summary>Follows server-sent events, and reports an error if the callback cannot parse one.</summary>
    public async Task<Answer> Follow(string path, string? last, Action<SseItem<string>> each)
    {
        try
        {
            return await _node.Follow(path, last, each, _cancel);
        }
        catch (JsonException)
        {
            return new Declined([NotUnderstood]);
        }
    }

    /// <summary>Waits before reconnecting to an unreachable node.</summary>
    public Task ComeBack() => Task.Delay(Around.ComeBack, _cancel);

    public int Complain(Answer answer) =>
        answer switch
        {
            Declined(var reasons) => reasons.Aggregate(ExitCode.Refused, (code, reason) =>
                Complain(reason.Text, reason.Code, code)
            ),
            NotReached(var text) => Complain(text, "unreachable", ExitCode.Unreachable),
            _ => throw new UnreachableException(),
        };

    /// <summary>Runs a callback that prints responses, and reports an error if one cannot be parsed.</summary>
    public int Reading(Func<int> show)
    {
        try
        {
            return show();
        }
        catch (JsonException)
        {
            return Complain(new Declined([NotUnderstood]));
        }
    }

    public async Task<int> Reading(Func<Task<int>> show)
    {
        try
        {
            return await show();
        }
        catch (JsonException)
        {
            return Complain(new Declined([NotUnderstood]));
        }
    }

    public int Draw<T>(byte[] body, bool json, Func<ContractJson, JsonTypeInfo<T>> type, Action<T, Page> draw)
    {
        if (json)
            Out.Write(JsonText.Of(body));
        else if (Template is { } template)
            Fill(template, [body]);
        else
            draw(Read(body, type), Page);
        return ExitCode.Done;
    }

    public void Fill(Template template, IEnumerable<byte[]> replies)
    {
        var documents = replies.Select(r => JsonDocument.Parse(r)).ToList();
        template.Write(documents.Select(d => d.RootElement), Page, _ => null);
        documents.ForEach(d => d.Dispose());
    }

    /// <exception cref="JsonException">A required value is missing.</exception>
    public static T Read<T>(JsonElement json, Func<ContractJson, JsonTypeInfo<T>> type) =>
        json.Deserialize(type(Contract)) ?? throw new JsonException();

    public static T Read<T>(byte[] body, Func<ContractJson, JsonTypeInfo<T>> type) =>
        JsonSerializer.Deserialize(body, type(Contract)) ?? throw new JsonException();

    /// <exception cref="JsonException">A required value is missing.</exception>
    public static T Read<T>(string json, Func<ContractJson, JsonTypeInfo<T>> type) =>
        JsonSerializer.Deserialize(json, type(Contract)) ?? throw new JsonException();

    public int Print(string text)
    {
        Out.Write(PrintableText.Escape(text));
        return ExitCode.Done;
    }

    public void Note(string text) => Around.Error.WriteLine($"ipvlanctl: note: {PrintableText.Of(text)}");

    /// <summary>Writes an error line to stderr, as a <see cref="ProblemReason"/> if the format is JSON.</summary>
    public int Complain(string text, string code, int exit)
    {
        Around.Error.WriteLine(
            Json
                ? JsonSerializer.Serialize(new ProblemReason(code, text), ContractJson.Default.ProblemReason)
                : $"ipvlanctl: {Table.Printable(text)} [{Table.Printable(code)}]"
        );
        return exit;
    }

    public void Dispose() => _node.Dispose();
}
