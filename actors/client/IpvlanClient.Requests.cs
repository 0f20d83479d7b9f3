using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Request timeouts and retries.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>The timeout for one query attempt. The retry may go to another host.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The timeout for one command attempt, which may involve the kernel, the cluster's registry and disk writes on
    /// several hosts.
    /// </summary>
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan InitialRetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>The maximum retry delay. Backing off avoids adding load to a busy host.</summary>
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>The host started the command but does not know whether it took effect.</summary>
    private const string OutcomeUnknown = "outcome-unknown";

    /// <summary>Transient errors after which an idempotent request can be retried.</summary>
    private static readonly string[] TransientCodes = ["host-unreachable", "not-ready", OutcomeUnknown];

    /// <summary>Sends a read-only request, retrying until the overall timeout.</summary>
    private Task<Wire.Reply> SendQuery(Wire.Request request, CancellationToken cancel) =>
        SendWithRetry(request, QueryTimeout, cancel);

    /// <summary>Sends a command with retries. Its idempotency key ensures that it takes effect only once.</summary>
    private Task<Wire.Reply> SendIdempotent(Wire.Request request, CancellationToken cancel) =>
        SendWithRetry(request, CommandTimeout, cancel);

    /// <summary>Checks that a host is responding, then sends the command without retries.</summary>
    private async Task<Wire.Reply> SendWithoutRetry(Wire.Request request, CancellationToken cancel)
    {
        using var deadline = CreateDeadline(cancel);
        await SendQuery(new() { Cluster = new() }, cancel);
        try
        {
            return await Send(request, _timeout, deadline.Token);
        }
        catch (IpvlanRefusedException e) when (e.Code == OutcomeUnknown)
        {
            throw new TimeoutException(e.Reasons[0].Text, e);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            throw new TimeoutException(
                $"the request to {Target} timed out after {_timeout.TotalSeconds} s and may or may not have taken "
                    + "effect. Check the current state and retry if necessary.",
                e
            );
        }
    }

    /// <param name="timeout">The timeout for each attempt.</param>
    private async Task<Wire.Reply> SendWithRetry(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
    {
        using var deadline = CreateDeadline(cancel);
        IpvlanRefusedException? refused = null;
        for (var delay = InitialRetryDelay; ; delay = delay * 2 < MaxRetryDelay ? delay * 2 : MaxRetryDelay)
        {
            try
            {
                return await Send(request, timeout, deadline.Token);
            }
            catch (IpvlanRefusedException e) when (TransientCodes.Contains(e.Code))
            {
                refused = e;
            }
            catch (AskTimeoutException)
            {
                // The host may be down, in which case the connection fails over to another.
            }
            catch (OperationCanceledException)
            {
                throw CreateFinalError(refused, cancel);
            }

            if (!await TryDelay(delay, deadline.Token))
                throw CreateFinalError(refused, cancel);
        }
    }

    /// <exception cref="IpvlanRefusedException">The request was rejected.</exception>
    private async Task<Wire.Reply> Send(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
    {
        request.Host = _host;
        request.Traceparent = Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } trace } ? trace : "";
        if (request.CalculateSize() is var size and > ClientProtocol.MaxBytes)
        {
            throw new IpvlanRefusedException([
                new(
                    ClientProtocol.RequestInvalid,
                    $"the request is too large: {size} bytes exceeds the limit of {ClientProtocol.MaxBytes}. Send a "
                        + "smaller request."
                ),
            ]);
        }

        return UnwrapReply(await _connection.Ask(request, timeout, cancel));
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

    private T Require<T>(T? part)
        where T : class =>
        part ?? throw new InvalidDataException($"the reply from {Target} does not match the request.");

    private Exception CreateFinalError(IpvlanRefusedException? refused, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        if (refused?.Code == OutcomeUnknown)
            return new TimeoutException(refused.Reasons[0].Text, refused);
        return refused
            ?? (Exception)
                new TimeoutException(
                    $"the request to {Target} timed out after {_timeout.TotalSeconds} s. Check that a cluster host is "
                        + "running, that its client API is enabled (by TLS or ipvland.client.enabled = true), and that "
                        + "TLS is used on both sides or on neither."
                );
    }

    private string Target => _host.Length == 0 ? "the cluster" : $"host {_host}";

    private CancellationTokenSource CreateDeadline(CancellationToken cancel)
    {
        var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(_timeout);
        return deadline;
    }

    /// <returns>False if the delay was cancelled.</returns>
    private static async Task<bool> TryDelay(TimeSpan delay, CancellationToken cancel)
    {
        await Task.Delay(delay, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !cancel.IsCancellationRequested;
    }
}
