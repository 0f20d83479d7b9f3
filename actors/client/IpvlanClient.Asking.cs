using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Request timeouts and retries.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>The timeout for one query attempt. The retry may go to another host.</summary>
    private static readonly TimeSpan ForQuestions = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The timeout for one command attempt, which may involve the kernel, the registry and several disks.
    /// </summary>
    private static readonly TimeSpan ForCommands = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan Breath = TimeSpan.FromMilliseconds(250);

    /// <summary>The maximum retry delay. Backing off avoids adding load to a busy host.</summary>
    private static readonly TimeSpan LongestBreath = TimeSpan.FromSeconds(1);

    /// <summary>The host started the command but does not know whether it took effect.</summary>
    private const string OutcomeUnknown = "outcome-unknown";

    /// <summary>Transient errors after which an idempotent request can be retried.</summary>
    private static readonly string[] NotNow = ["host-unreachable", "not-ready", OutcomeUnknown];

    /// <summary>Sends a read-only request, retrying until the overall timeout.</summary>
    private async Task<Wire.Reply> Question(Wire.Request request, CancellationToken cancel)
    {
        using var limit = Limit(cancel);
        return await Again(request, ForQuestions, limit, cancel);
    }

    /// <summary>Sends a command with retries. Its idempotency key ensures that it takes effect only once.</summary>
    private async Task<Wire.Reply> Once(Wire.Request request, CancellationToken cancel)
    {
        using var limit = Limit(cancel);
        return await Again(request, ForCommands, limit, cancel);
    }

    /// <summary>Checks that a host is responding, then sends the command without retries.</summary>
    private async Task<Wire.Reply> Command(Wire.Request request, CancellationToken cancel)
    {
        using var limit = Limit(cancel);
        await Again(new() { Cluster = new() }, ForQuestions, limit, cancel);
        try
        {
            return await Try(request, _timeout, limit.Token);
        }
        catch (IpvlanRefusedException e) when (e.Code == OutcomeUnknown)
        {
            throw new TimeoutException(e.Reasons[0].Text, e);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            throw new TimeoutException(
                $"the request to {Whom} timed out after {_timeout.TotalSeconds} s and may or may not have taken "
                    + "effect. Check the current state and retry if necessary.",
                e
            );
        }
    }

    private async Task<Wire.Reply> Again(
        Wire.Request request,
        TimeSpan patience,
        CancellationTokenSource limit,
        CancellationToken cancel
    )
    {
        IpvlanRefusedException? refused = null;
        for (var breath = Breath; ; breath = breath * 2 < LongestBreath ? breath * 2 : LongestBreath)
        {
            try
            {
                return await Try(request, patience, limit.Token);
            }
            catch (IpvlanRefusedException e) when (NotNow.Contains(e.Code))
            {
                refused = e;
            }
            catch (AskTimeoutException)
            {
                // The host may be down, in which case the connection fails over to another.
            }
            catch (OperationCanceledException)
            {
                throw GivenUp(refused, cancel);
            }

            if (!await Rest(breath, limit.Token))
                throw GivenUp(refused, cancel);
        }
    }

    /// <exception cref="IpvlanRefusedException">The request was rejected.</exception>
    private async Task<Wire.Reply> Try(Wire.Request request, TimeSpan patience, CancellationToken cancel)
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

        return Answer(await _connection.Ask(request, patience, cancel));
    }

    private Wire.Reply Answer(object answer) =>
        answer switch
        {
            Wire.Reply { AnswerCase: Wire.Reply.AnswerOneofCase.Refused } refused => throw new IpvlanRefusedException(
                FromWire.Reasons(refused.Refused)
            ),
            Wire.Reply { AnswerCase: not Wire.Reply.AnswerOneofCase.None } reply => reply,
            Wire.Reply => throw new InvalidDataException(
                $"{Whom} runs a newer version and sent a reply that this client does not support. Upgrade the client."
            ),
            Unreadable unreadable => throw new InvalidDataException($"invalid reply from {Whom}: {unreadable.Why}"),
            Status.Failure failure => throw new InvalidDataException(
                $"the request to {Whom} failed: {failure.Cause?.Message}",
                failure.Cause
            ),
            _ => throw new InvalidDataException(
                $"unexpected reply of type {answer.GetType().Name} from {Whom}. The peer is not an ipvland host."
            ),
        };

    private T Expected<T>(T? part)
        where T : class =>
        part ?? throw new InvalidDataException($"the reply from {Whom} does not match the request.");

    private Exception GivenUp(IpvlanRefusedException? refused, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        if (refused?.Code == OutcomeUnknown)
            return new TimeoutException(refused.Reasons[0].Text, refused);
        return refused
            ?? (Exception)
                new TimeoutException(
                    $"the request to {Whom} timed out after {_timeout.TotalSeconds} s. Check that a cluster host is "
                        + "running, that its client API is enabled (by TLS or ipvland.client.enabled = true), and that "
                        + "TLS is used on both sides or on neither."
                );
    }

    private string Whom => _host.Length == 0 ? "the cluster" : $"host {_host}";

    private CancellationTokenSource Limit(CancellationToken cancel)
    {
        var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(_timeout);
        return limit;
    }

    /// <returns>False if the delay was cancelled.</returns>
    private static async Task<bool> Rest(TimeSpan time, CancellationToken cancel)
    {
        await Task.Delay(time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !cancel.IsCancellationRequested;
    }
}
