using System.Net;
using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Text.Json;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Api.Node;

/// <summary>An HTTP client for a node's Unix socket or cluster port. Expected failures are not thrown.</summary>
internal sealed class NodeClient : IDisposable
{
    /// <summary>The maximum total retry delay when the node is overloaded.</summary>
    private static readonly TimeSpan MaxTotalRetryDelay = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan ConnectRetryInterval = TimeSpan.FromMilliseconds(50);

    private readonly string _socket;
    private readonly IRemoteConnector? _remote;
    private readonly HttpClient _http;

    /// <param name="remote">The connector to use instead of the socket, or null.</param>
    public NodeClient(string socket, TimeSpan timeout, IRemoteConnector? remote = null)
    {
        (_socket, _remote) = (socket, remote);
        _http = new HttpClient(
            new SocketsHttpHandler
            {
                // The http_proxy environment variable must not apply to these connections.
                UseProxy = false,
                UseCookies = false,
                ConnectCallback = async (_, cancel) => await (remote?.Connect(cancel) ?? Connect(socket, cancel)),
            }
        )
        {
            BaseAddress = new Uri("http://ipvland/"),
            Timeout = timeout,
        };
    }

    public bool IsRemote => _remote is not null;

    /// <summary>Whether the client is waiting to retry after a Retry-After response.</summary>
    public bool IsWaitingToRetry { get; private set; }

    public async Task<NodeCallResult> Send(HttpMethod method, string path, byte[]? body, CancellationToken cancel)
    {
        if (CheckSize(path, body) is { } tooLarge)
            return tooLarge;
        try
        {
            for (var remaining = MaxTotalRetryDelay; ; )
            {
                using var request = new HttpRequestMessage(method, path);
                if (method != HttpMethod.Get)
                    request.Headers.TryAddWithoutValidation("Prefer", "return=representation");
                if (body is not null)
                {
                    request.Content = new ByteArrayContent(body)
                    {
                        Headers = { ContentType = new MediaTypeHeaderValue("application/json") },
                    };
                }

                using var response = await _http.SendAsync(request, cancel);
                var bytes = await response.Content.ReadAsByteArrayAsync(cancel);
                if (response.IsSuccessStatusCode)
                    return new NodeCallSuccess(bytes);
                // Retry-After means that the request was not executed, so it is safe to retry.
                if (response.Headers.RetryAfter?.Delta is not { } delay || (remaining -= delay) < TimeSpan.Zero)
                    return new NodeCallError(ReadReasons(bytes, $"{method} /{path}", (int)response.StatusCode));

                IsWaitingToRetry = true;
                await Task.Delay(delay, cancel);
                IsWaitingToRetry = false;
            }
        }
        catch (Exception error) when (IsUnreachable(error))
        {
            return DescribeFailure(error.InnerException);
        }
    }

    /// <summary>
    /// Passes server-sent events to the callback until the stream ends or fails, and returns the outcome.
    /// </summary>
    /// <param name="lastEventId">The ID of the last event received, if any.</param>
    public async Task<NodeCallResult> Follow(
        string path,
        string? lastEventId,
        Action<SseItem<string>> onEvent,
        CancellationToken cancel
    )
    {
        if (CheckSize(path, null) is { } tooLarge)
            return tooLarge;
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, path);
            if (lastEventId is not null)
                request.Headers.TryAddWithoutValidation("Last-Event-ID", lastEventId);
            using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            if (!response.IsSuccessStatusCode)
            {
                var reasons = ReadReasons(
                    await response.Content.ReadAsByteArrayAsync(cancel),
                    $"GET /{path.Split('?')[0]}",
                    (int)response.StatusCode
                );
                return new NodeCallError(reasons)
                {
                    IsTransient = response.StatusCode >= HttpStatusCode.InternalServerError,
                };
            }

            await using var items = SseParser
                .Create(await response.Content.ReadAsStreamAsync(cancel))
                .EnumerateAsync(cancel)
                .GetAsyncEnumerator(cancel);
            while (true)
            {
                var (more, readError) = await ReadNext(items);
                if (!more)
                {
                    return readError is null ? new NodeCallSuccess([]) : DescribeFailure(readError.InnerException);
                }

                onEvent(items.Current);
            }
        }
        catch (Exception error) when (IsUnreachable(error))
        {
            return DescribeFailure(error.InnerException);
        }
    }

    private NodeCallUnreachable DescribeFailure(Exception? cause) =>
        new(_remote?.DescribeFailure(cause) ?? ConnectionErrorFormatter.Format(_socket, cause));

    /// <summary>
    /// HttpClient wraps a connection error in a cancellation if its timeout expires at the same time.
    /// </summary>
    private static bool IsUnreachable(Exception error) =>
        error
            is HttpRequestException
                or OperationCanceledException { InnerException: TimeoutException or HttpRequestException };

    private static NodeCallError? CheckSize(string path, byte[]? body) =>
        RequestLimits.FindExcess(path, body?.Length ?? 0) is { } excess
            ? new([new(RefusalCodes.RequestInvalid, $"{excess}. Use fewer or shorter arguments.")])
            : null;

    /// <summary>Reads the next event. Catches only read errors, so output errors are not blamed on the node.</summary>
    private static async Task<(bool More, Exception? Broken)> ReadNext(IAsyncEnumerator<SseItem<string>> items)
    {
        try
        {
            return (await items.MoveNextAsync(), null);
        }
        catch (Exception error) when (error is HttpRequestException or IOException)
        {
            return (false, error);
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Connects, retrying while the listen backlog is full. A Unix socket fails instead of waiting.</summary>
    internal static async Task<Stream> Connect(string path, CancellationToken cancel)
    {
        while (true)
        {
            try
            {
                return await UnixSocketStream.Open(path, cancel);
            }
            catch (SocketException error) when (error.SocketErrorCode == SocketError.WouldBlock)
            {
                await Task.Delay(ConnectRetryInterval, cancel);
            }
        }
    }

    /// <summary>
    /// Returns at least one reason. Falls back to the HTTP status if the body is unreadable, as it may be from a node
    /// of another version.
    /// </summary>
    private static IReadOnlyList<ProblemReason> ReadReasons(byte[] body, string request, int status)
    {
        return ReadProblem(body) switch
        {
            { Reasons: { Count: > 0 } reasons } => reasons,
            { Title: { Length: > 0 } title } => [new ProblemReason($"http-{status}", title)],
            _ =>
            [
                new ProblemReason(
                    $"http-{status}",
                    $"{request} returned HTTP {status}. Check that ipvlanctl and ipvland are the same version"
                ),
            ],
        };
    }

    private static Problem? ReadProblem(byte[] body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, ContractJson.Default.Problem);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>Opens connections to a node on another machine.</summary>
internal interface IRemoteConnector
{
    Task<Stream> Connect(CancellationToken cancel);

    /// <summary>Explains why a connection could not be opened or has failed.</summary>
    string DescribeFailure(Exception? cause);
}

/// <summary>The outcome of a request to the node.</summary>
internal abstract record NodeCallResult
{
    private protected NodeCallResult() { }
}

/// <param name="Body">The JSON body, which may be empty.</param>
internal sealed record NodeCallSuccess(byte[] Body) : NodeCallResult;

internal sealed record NodeCallError(IReadOnlyList<ProblemReason> Reasons) : NodeCallResult
{
    /// <summary>
    /// Whether the failure is transient, as during startup or shutdown, so the request can be retried.
    /// </summary>
    public bool IsTransient { get; init; }
}

/// <param name="Text">A message with the socket path, the cause and the fix.</param>
internal sealed record NodeCallUnreachable(string Text) : NodeCallResult;

/// <summary>Explains why the node is unreachable and how to fix it.</summary>
internal static class ConnectionErrorFormatter
{
    private static string StartHint =>
        Environment.GetEnvironmentVariable("IPVLAND_KUBERNETES_CREDENTIALS") is { Length: > 0 }
            ? "Wait until this pod is ready, or see 'kubectl logs' for it"
            : "Start ipvland with 'systemctl start ipvland' or './host/run', or specify another socket with --socket";

    public static string Format(string socket, Exception? cause) =>
        cause switch
        {
            SocketException { SocketErrorCode: SocketError.AccessDenied } =>
                $"{socket}: permission denied. Run ipvlanctl as root or as a member of the group set in "
                    + "ipvland.api.group, or specify another socket with --socket",
            SocketException { SocketErrorCode: SocketError.ConnectionRefused } when File.Exists(socket) =>
                $"{socket}: connection refused (ipvland is not listening). {StartHint}",
            SocketException when !File.Exists(socket) => $"{socket}: no such file. {StartHint}",
            SocketException other => $"{socket}: {FormatSocketError(other)}. {StartHint}",
            ArgumentException => $"{socket}: invalid socket path (maximum 107 bytes). Specify another with --socket",
            TimeoutException =>
                $"{socket}: timed out waiting for a response. Check the ipvland log and run 'ipvlanctl doctor'",
            _ => $"{socket}: connection closed before the response was complete. Check the ipvland log to see whether "
                + "it restarted",
        };

    private static string FormatSocketError(SocketException error) =>
        char.ToLowerInvariant(error.Message[0]) + error.Message[1..];
}
