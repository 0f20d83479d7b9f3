using System.Diagnostics;
using System.Net.ServerSentEvents;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Node;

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

    private static readonly ProblemReason InvalidResponse = new(
        "reply",
        "invalid response from ipvland. Run 'ipvlanctl version' to check that both programs are the same version"
    );

    private readonly string? _format;
    private readonly NodeClient _node;
    private readonly CancellationToken _cancel;

    public Session(ParseResult parsed, GlobalOptions globals, CancellationToken cancel)
    {
        Parsed = parsed;
        _cancel = cancel;
        _format = parsed.GetValue(globals.Format);
        if (Template.IsTemplate(_format) && Command.Fields is { } fields)
            Template = Template.Parse(_format!, fields(ContractJson.Default)).Template;
        Environment = globals.Environment;
        var socketPath = parsed.GetValue(globals.Socket) ?? Environment.GetVariable(GlobalOptions.SocketVariable);
        _node = new NodeClient(
            string.IsNullOrEmpty(socketPath) ? GlobalOptions.DefaultSocket : socketPath,
            Parsed.CommandResult.Command is Verb { HasTimeout: false }
                ? Timeout.InfiniteTimeSpan
                : Environment.RequestTimeout,
            globals.GetProfile(parsed) is { } profile
                ? new ProfileConnector(profile, parsed.GetValue(globals.Contact), WriteNote)
                : null
        );
    }

    public CliEnvironment Environment { get; }

    public ParseResult Parsed { get; }

    /// <summary>Whether the node is reached through a profile, and so may be on another machine.</summary>
    public bool IsRemote => _node.IsRemote;

    public TextWriter Out => Environment.Out;

    public bool Json => _format == "json";

    /// <summary>Whether <c>inspect</c> prints JSON, which is the default as in Docker.</summary>
    public bool JsonUnlessTable => _format != "table";

    /// <summary>The validated --format template, or null for table and json.</summary>
    public Template? Template { get; }

    public OutputTarget Page => CreateOutput(Out);

    private Verb Command => (Verb)Parsed.CommandResult.Command;

    public T? Get<T>(Option<T> option) => Parsed.GetValue(option);

    public T Get<T>(Argument<T> argument) => Parsed.GetRequiredValue(argument);

    public static string Escape(string text) => Uri.EscapeDataString(text);

    /// <summary>Creates an output target with the width and colour support of standard output.</summary>
    public OutputTarget CreateOutput(TextWriter output, bool noTruncate = false) =>
        Environment.Terminal() is { } terminal
            ? new(output, noTruncate ? null : terminal.Width, HasColours, noTruncate)
            : new(output, NoTruncate: noTruncate);

    /// <summary>Whether to use colours on a terminal. Honours NO_COLOR (no-color.org).</summary>
    public bool HasColours =>
        string.IsNullOrEmpty(Environment.GetVariable("NO_COLOR")) && Environment.TerminalType is not "dumb";

    public Task<NodeCallResult> Send(HttpMethod method, string path) => _node.Send(method, path, null, _cancel);

    /// <summary>Sends a request and shows progress on the terminal while waiting.</summary>
    public Task<NodeCallResult> SendWithProgress(
        HttpMethod method,
        string path,
        byte[]? request = null,
        Func<Task<string>>? getStatus = null
    ) =>
        Progress.Watch(
            () => _node.Send(method, path, request, _cancel),
            async () =>
                _node.IsWaitingToRetry ? "ipvland is busy, retrying"
                : getStatus is null ? Command.ProgressText
                : await getStatus(),
            Environment
        );

    /// <summary>Sends a GET request and prints the response as JSON or formatted text.</summary>
    public Task<int> Show<T>(string path, Func<ContractJson, JsonTypeInfo<T>> type, Action<T, OutputTarget> render) =>
        SendAndHandle(HttpMethod.Get, path, null, body => Render(body, Json, type, render));

    /// <summary>Sends a POST request and prints the response as JSON, or only its identifier.</summary>
    public Task<int> Create<TRequest, T>(
        string path,
        TRequest request,
        Func<ContractJson, (JsonTypeInfo<TRequest> Request, JsonTypeInfo<T> Reply)> types,
        Func<T, string> id
    ) =>
        SendAndHandle(
            HttpMethod.Post,
            path,
            JsonSerializer.SerializeToUtf8Bytes(request, types(ContractJson.Default).Request),
            body =>
                Render(body, Json, c => types(c).Reply, (reply, page) => page.Out.WriteLine(Table.Sanitize(id(reply))))
        );

    /// <summary>Sends a change request and prints the name of the affected object, as Docker does.</summary>
    /// <param name="getStatus">Returns the progress text for a terminal.</param>
    public async Task<int> Execute(
        HttpMethod method,
        string path,
        string successText,
        Func<Task<string>>? getStatus = null
    ) =>
        HandleResponse(
            await (
                getStatus is null
                    ? SendWithProgress(method, path)
                    : Progress.Watch(() => Send(method, path), getStatus, Environment)
            ),
            body => Print(Json ? JsonText.Format(body) : $"{PrintableText.Sanitize(successText)}\n")
        );

    /// <summary>Runs the action for each name. Continues after errors unless the node is unreachable.</summary>
    public static async Task<int> RunForEach(IEnumerable<string> names, Func<string, Task<int>> action)
    {
        var exitCode = ExitCode.Success;
        foreach (var name in names)
        {
            exitCode = Math.Max(exitCode, await action(name));
            if (exitCode == ExitCode.Unreachable)
                break;
        }

        return exitCode;
    }

    public async Task<int> SendAndHandle(
        HttpMethod method,
        string path,
        byte[]? request,
        Func<byte[], int> onSuccess,
        Func<Task<string>>? getStatus = null
    ) => HandleResponse(await SendWithProgress(method, path, request, getStatus), onSuccess);

    public int HandleResponse(NodeCallResult response, Func<byte[], int> onSuccess) =>
        response is NodeCallSuccess(var body) ? CatchInvalidResponse(() => onSuccess(body)) : ReportError(response);

    /// <summary>Follows server-sent events, and reports an error if the callback cannot parse one.</summary>
    public async Task<NodeCallResult> Follow(string path, string? lastEventId, Action<SseItem<string>> onEvent)
    {
        try
        {
            return await _node.Follow(path, lastEventId, onEvent, _cancel);
        }
        catch (JsonException)
        {
            return new NodeCallError([InvalidResponse]);
        }
    }

    /// <summary>Waits before reconnecting to an unreachable node.</summary>
    public Task WaitBeforeReconnect() => Wait(Environment.ReconnectDelay);

    public Task Wait(TimeSpan time) => Task.Delay(time, _cancel);

    public static string DescribeError(NodeCallResult response) =>
        response switch
        {
            NodeCallError(var reasons) => string.Join(' ', reasons.Select(r => r.Text)),
            NodeCallUnreachable(var text) => text,
            _ => InvalidResponse.Text,
        };

    public int ReportError(NodeCallResult response) =>
        response switch
        {
            NodeCallError(var reasons) => reasons.Aggregate(ExitCode.Refused, (code, reason) =>
                ReportError(reason.Text, reason.Code, code)
            ),
            NodeCallUnreachable(var text) => ReportError(text, "unreachable", ExitCode.Unreachable),
            _ => throw new UnreachableException(),
        };

    /// <summary>Runs a callback that prints responses, and reports an error if one cannot be parsed.</summary>
    public int CatchInvalidResponse(Func<int> show)
    {
        try
        {
            return show();
        }
        catch (JsonException)
        {
            return ReportError(new NodeCallError([InvalidResponse]));
        }
    }

    public async Task<int> CatchInvalidResponse(Func<Task<int>> show)
    {
        try
        {
            return await show();
        }
        catch (JsonException)
        {
            return ReportError(new NodeCallError([InvalidResponse]));
        }
    }

    public int Render<T>(
        byte[] body,
        bool json,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Action<T, OutputTarget> render
    )
    {
        if (json)
            Out.Write(JsonText.Format(body));
        else if (Template is { } template)
            RenderTemplate(template, [body]);
        else
            render(Read(body, type), Page);
        return ExitCode.Success;
    }

    public void RenderTemplate(Template template, IEnumerable<byte[]> replies)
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
        return ExitCode.Success;
    }

    /// <summary>Refuses a command that would act on this machine instead of the profile's cluster.</summary>
    public int RefuseRemote() =>
        ReportError(
            "this command works only on the host itself. Run it there, without --profile or "
                + GlobalOptions.ProfileVariable,
            "usage",
            ExitCode.Usage
        );

    public void WriteNote(string text) =>
        Environment.Error.WriteLine($"ipvlanctl: note: {PrintableText.Sanitize(text)}");

    /// <summary>Writes an error line to stderr, as a <see cref="ProblemReason"/> if the format is JSON.</summary>
    public int ReportError(string text, string code, int exitCode)
    {
        Environment.Error.WriteLine(
            Json
                ? JsonSerializer.Serialize(new ProblemReason(code, text), ContractJson.Default.ProblemReason)
                : $"ipvlanctl: {Table.Sanitize(text)} [{Table.Sanitize(code)}]"
        );
        return exitCode;
    }

    public void Dispose() => _node.Dispose();
}
