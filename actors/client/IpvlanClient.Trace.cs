using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Connectivity diagnosis.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>The timeout for one trace attempt, which waits for probes and for up to two other hosts.</summary>
    private static readonly TimeSpan TraceTimeout = TimeSpan.FromSeconds(25);

    /// <summary>
    /// Checks the path from a container to another container or an address, with a probe from the container's
    /// namespace. A broken path is a result, not an exception. Requires write access to the source's network.
    /// </summary>
    /// <param name="from">The name or address of a container on any host.</param>
    /// <param name="to">The name of a container, or a unicast address.</param>
    /// <param name="port">A TCP port to connect to as well, or null.</param>
    public async Task<TraceResult> Trace(string from, string to, int? port = null, CancellationToken cancel = default)
    {
        var request = new Wire.Trace { From = from, To = to };
        if (port is { } number)
            request.Port = number;
        using var deadline = CreateDeadline(cancel);
        var reply = Require((await SendWithRetry(new() { Trace = request }, TraceTimeout, deadline, cancel)).Trace);
        return new()
        {
            Outcome = reply.Outcome,
            From = FromWire.TraceEnd(Require(reply.From)),
            To = FromWire.TraceEnd(Require(reply.To)),
            Steps = [.. reply.Steps.Select(FromWire.TraceStep)],
        };
    }
}
