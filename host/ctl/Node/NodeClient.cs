using System.Net;
using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Node;

/// <summary>An HTTP client for the node's Unix socket. Expected failures are returned rather than thrown.</summary>
internal sealed class NodeClient : IDisposable
{
    /// <summary>The maximum total retry delay when the node is overloaded.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Breath = TimeSpan.FromMilliseconds(50);

    private readonly string _socket;
    private readonly HttpClient _http;

    public NodeClient(string socket, TimeSpan patience)
    {
        _socket = socket;
        _http = new HttpClient(
            new SocketsHttpHandler
            {
                // The http_proxy environment variable must not apply to a local socket.
                UseProxy = false,
                UseCookies = false,
                ConnectCallback = async (_, cancel) => await Connect(socket, cancel),
            }
        )
        {
            BaseAddress = new Uri("http://ipvland/"),
            Timeout = patience,
        };
    }

    /// <summary>Whether the client is waiting to retry after a Retry-After response.</summary>
    public bool IsPutOff { get; private set; }

    public async Task<Answer> Send(HttpMethod method, string path, byte[]? body, CancellationToken cancel)
    {
        try
        {
            for (var left = LongestWait; ; )
            {
                using var request = new HttpRequestMessage(method, path);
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
                    return new Answered(bytes);
                // Retry-After means that the request was not executed, so it is safe to retry.
                if (response.Headers.RetryAfter?.Delta is not { } pause || (left -= pause) < TimeSpan.Zero)
                    return new Declined(Reasons(bytes, $"{method} /{path}", (int)response.StatusCode));
                IsPutOff = true;
                await Task.Delay(pause, cancel);
                IsPutOff = false;
            }
        }
        catch (HttpRequestException gone)
        {
            return new NotReached(Unreachable.Text(_socket, gone.InnerException));
        }
        catch (OperationCanceledException late) when (late.InnerException is TimeoutException)
        {
            return new NotReached(Unreachable.Text(_socket, late.InnerException));
        }
    }

    /// <summary>
    /// Passes server-sent events to the callback until the stream ends or fails, and returns the outcome.
    /// </summary>
    /// <param name="last">The ID of the last event received, if any.</param>
    public async Task<Answer> Follow(string path, string? last, Action<SseItem<string>> each, CancellationToken cancel)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, path);
            if (last is not null)
                request.Headers.TryAddWithoutValidation("Last-Event-ID", last);
            using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            if (!response.IsSuccessStatusCode)
            {
                return new Declined(
                    Reasons(
                        await response.Content.ReadAsByteArrayAsync(cancel),
                        $"GET /{path.Split('?')[0]}",
                        (int)response.StatusCode
                    )
                )
                {
                    IsPassing = response.StatusCode >= HttpStatusCode.InternalServerError,
                };
            }

            await using var items = SseParser
                .Create(await response.Content.ReadAsStreamAsync(cancel))
                .EnumerateAsync(cancel)
                .GetAsyncEnumerator(cancel);
            while (true)
            {
                var (more, broken) = await Next(items);
                if (!more)
                {
                    return broken is null
                        ? new Answered([])
                        : new NotReached(Unreachable.Text(_socket, broken.InnerException));
                }

                each(items.Current);
            }
        }
        catch (HttpRequestException gone)
        {
            return new NotReached(Unreachable.Text(_socket, gone.InnerException));
        }
        catch (OperationCanceledException late) when (late.InnerException is TimeoutException)
        {
            return new NotReached(Unreachable.Text(_socket, late.InnerException));
        }
    }

    /// <summary>Reads the next event. Catches only read errors, so output errors are not blamed on the node.</summary>
    private static async Task<(bool More, Exception? Broken)> Next(IAsyncEnumerator<SseItem<string>> items)
    {
        try
        {
            return (await items.MoveNextAsync(), null);
        }
        catch (Exception gone) when (gone is HttpRequestException or IOException)
        {
            return (false, gone);
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Connects, retrying while the listen backlog is full. A Unix socket fails instead of waiting.</summary>
    private static async Task<Stream> Connect(string path, CancellationToken cancel)
    {
        while (true)
        {
            try
            {
                return await ConnectNow(path, cancel);
            }
            catch (SocketException full) when (full.SocketErrorCode == SocketError.WouldBlock)
            {
                await Task.Delay(Breath, cancel);
            }
        }
    }

    private static async Task<Stream> ConnectNow(string path, CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancel);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns at least one reason. Falls back to the HTTP status if the body is unreadable, as it may be from a node
    /// of another version.
    /// </summary>
    private static IReadOnlyList<ProblemReason> Reasons(byte[] body, string request, int status)
    {
        var problem = Read(body);
        return problem switch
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

    private static Problem? Read(byte[] body)
    {
        try
        {
            return body.Length == 0 ? null : JsonSerializer.Deserialize(body, ContractJson.Default.Problem);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
