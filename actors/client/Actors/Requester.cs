using Akka.Actor;
using IpvlanActors.Client.Connections;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Serialization;
using IpvlanActors.Client.Watching;

namespace IpvlanActors.Client.Actors;

/// <summary>Sends the wire requests of one call, with timeouts and retries.</summary>
/// <param name="Timeout">The total timeout for a wire request, including its retries.</param>
internal sealed record Requester(IConnection Connection, TimeSpan Timeout, Informer Informer)
{
    /// <summary>The timeout for one query attempt. The retry may go to another host.</summary>
    public static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The timeout for one command attempt, which may involve the kernel, the cluster's registry and disk writes on
    /// several hosts.
    /// </summary>
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan InitialRetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>The maximum retry delay. Backing off avoids adding load to a busy host.</summary>
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>The host started the command but does not know whether it took effect.</summary>
    public const string OutcomeUnknown = "outcome-unknown";

    private const string DefaultAdvice =
        "Check that a cluster host is running, that its client API is enabled (by TLS or ipvland.client.enabled = "
        + "true), and that TLS is used on both sides or on neither.";

    /// <summary>Transient errors after which an idempotent request can be retried.</summary>
    private static readonly string[] TransientCodes = ["host-unreachable", "not-ready", OutcomeUnknown];

    /// <summary>The target host's name or ID, or empty for any host.</summary>
    public string Host { get; init; } = "";

    /// <summary>The caller's W3C trace context, or empty.</summary>
    public string Traceparent { get; init; } = "";

    public CancellationToken Cancel { get; init; }

    /// <summary>Sends a read-only request, retrying until the overall timeout.</summary>
    /// <param name="timeout">The timeout for each attempt, if it is not <see cref="QueryTimeout"/>.</param>
    public Task<Wire.Reply> SendQuery(Wire.Request request, TimeSpan? timeout = null) =>
        SendWithRetry(request, timeout ?? QueryTimeout, isCommand: false);

    /// <summary>Sends a query for which the host waits for other hosts.</summary>
    public Task<Wire.Reply> SendSlowQuery(Wire.Request request) => SendQuery(request, CommandTimeout);

    /// <summary>Sends a command with retries. Its idempotency key ensures that it takes effect only once.</summary>
    public Task<Wire.Reply> SendIdempotent(Wire.Request request) =>
        SendWithRetry(request, CommandTimeout, isCommand: true);

    /// <summary>Checks that a host is responding, then sends the command without retries.</summary>
    public async Task<Wire.Reply> SendWithoutRetry(Wire.Request request)
    {
        using var deadline = CreateDeadline();
        await SendQuery(new() { Cluster = new() });
        try
        {
            return await Send(request, Timeout, deadline.Token);
        }
        catch (IpvlanRefusedException e) when (e.Code == OutcomeUnknown)
        {
            throw new TimeoutException(e.Reasons[0].Text, e);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            Cancel.ThrowIfCancellationRequested();
            if (Connection.Rejection is { } rejection)
                throw CreateInterruptedError(rejection);
            throw new TimeoutException(
                $"the request to {Target} timed out after {Timeout.TotalSeconds} s and may or may not have taken "
                    + "effect. Check the current state and retry if necessary.",
                e
            );
        }
    }

    /// <param name="timeout">The timeout for each attempt.</param>
    private async Task<Wire.Reply> SendWithRetry(Wire.Request request, TimeSpan timeout, bool isCommand)
    {
        using var deadline = CreateDeadline();
        IpvlanRefusedException? refused = null;
        var mayHaveRun = false;
        for (var delay = InitialRetryDelay; ; delay = delay * 2 < MaxRetryDelay ? delay * 2 : MaxRetryDelay)
        {
            try
            {
                return await Send(request, timeout, deadline.Token);
            }
            catch (IpvlanRefusedException e) when (e.Code == ClientProtocol.Unauthorized && mayHaveRun)
            {
                throw CreateInterruptedError(e.Reasons[0].Text);
            }
            catch (IpvlanRefusedException e) when (TransientCodes.Contains(e.Code))
            {
                refused = e;
                mayHaveRun |= isCommand && e.Code == OutcomeUnknown;
            }
            catch (AskTimeoutException)
            {
                // The host may be down, in which case the connection fails over to another.
                mayHaveRun = isCommand;
            }
            catch (OperationCanceledException)
            {
                throw CreateFinalError(refused);
            }

            if (!await TryDelay(delay, deadline.Token))
                throw CreateFinalError(refused);
        }
    }

    /// <exception cref="IpvlanRefusedException">The request was rejected.</exception>
    public async Task<Wire.Reply> Send(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
    {
        request.Host = Host;
        request.Traceparent = Traceparent;
        request.Needs = Math.Max(request.Needs, ClientProtocol.MinNeeds);
        var (size, limit) = (request.CalculateSize(), ClientSerializer.GetMaxBytes(request));
        if (size > limit)
        {
            throw new IpvlanRefusedException([
                new(
                    ClientProtocol.RequestInvalid,
                    $"the request is too large: {size} bytes exceeds the limit of {limit}. Send a smaller request."
                ),
            ]);
        }

        return UnwrapReply(await Connection.Ask(request, timeout, cancel));
    }

    private Wire.Reply UnwrapReply(object message) =>
        message switch
        {
            Wire.Reply { AnswerCase: Wire.Reply.AnswerOneofCase.Refused } refused => throw new IpvlanRefusedException(
                FromWire.Reasons(refused.Refused)
            ),
            Wire.Reply { AnswerCase: not Wire.Reply.AnswerOneofCase.None } reply => reply,
            Wire.Reply => throw new InvalidDataException(
                $"{Target} runs a newer version and sent a reply that this client does not support. Upgrade the client."
            ),
            UnreadableMessage unreadable => throw new InvalidDataException(
                $"invalid reply from {Target}: {unreadable.Reason}"
            ),
            Status.Failure failure => throw new InvalidDataException(
                $"the request to {Target} failed: {failure.Cause?.Message}",
                failure.Cause
            ),
            _ => throw new InvalidDataException(
                $"unexpected reply of type {message.GetType().Name} from {Target}. The peer is not an ipvland host."
            ),
        };

    public T Require<T>(T? part)
        where T : class =>
        part ?? throw new InvalidDataException($"the reply from {Target} does not match the request.");

    public EndpointInfo ReadEndpoint(Wire.Reply reply)
    {
        var endpoint = Require(reply.Endpoint);
        return FromWire.Endpoint(endpoint, endpoint.Id);
    }

    /// <summary>Reads every page of a listing.</summary>
    public async Task<IReadOnlyList<T>> List<T>(ItemKind kind, string network = "")
        where T : ItemInfo
    {
        var items = new List<T>();
        var after = "";
        do
        {
            var list = new Wire.List
            {
                Kind = (uint)kind,
                Network = network,
                After = after,
            };
            var page = Require((await SendQuery(new() { List = list })).Page);
            items.AddRange(page.Items.Select(FromWire.Item).OfType<T>());
            after = page.Next;
        } while (after.Length > 0);
        return new MessageList<T>(items);
    }

    private Exception CreateFinalError(IpvlanRefusedException? refused)
    {
        Cancel.ThrowIfCancellationRequested();
        if (refused?.Code == OutcomeUnknown)
            return new TimeoutException(refused.Reasons[0].Text, refused);
        return refused ?? (Exception)CreateTimeoutError();
    }

    public TimeoutException CreateTimeoutError() =>
        new($"the request to {Target} timed out after {Timeout.TotalSeconds} s. {Connection.Problem ?? DefaultAdvice}");

    private TimeoutException CreateInterruptedError(string cause) =>
        new($"the request to {Target} got no reply, and may or may not have taken effect: {cause}");

    private string Target => Host.Length == 0 ? "the cluster" : $"host {Host}";

    private CancellationTokenSource CreateDeadline()
    {
        var deadline = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        deadline.CancelAfter(Timeout);
        return deadline;
    }

    /// <returns>False if the delay was cancelled.</returns>
    public static async Task<bool> TryDelay(TimeSpan delay, CancellationToken cancel)
    {
        await Task.Delay(delay, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !cancel.IsCancellationRequested;
    }
}
