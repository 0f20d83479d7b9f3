using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Netlink.Serving;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>The zone and the UDP thread, which all listeners share. Thread-safe.</summary>
/// <param name="onError">Receives unexpected exceptions. The query that caused one is dropped.</param>
internal sealed partial class DnsServer(ReadModels models, int rateLimit, Action<Exception> onError) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly DnsZone _zone = new(models);

    public ReadModels Models => models;

    /// <inheritdoc cref="DnsService.Events"/>
    public EventStream? Events { get; init; }

    public PodmanObserver? Podman { get; init; }

    /// <summary>The host's loopback resolver, or null. It is read only while Podman has containers.</summary>
    public HostResolver? HostResolver { get; set; }

    public DatagramServer Datagrams { get; } = new("dns", DnsResponseWriter.MaxUdpSize, onError);

    /// <summary>The number of queries per second from each client, or 0 for no limit.</summary>
    public int RateLimit => rateLimit;

    /// <inheritdoc cref="DnsZone.Respond"/>
    public (int Length, DnsOutcome Outcome) Respond(
        ReadOnlySpan<byte> message,
        Span<byte> response,
        DnsScope scope,
        bool isTcp,
        ImmutableArray<string>? searchDomains
    )
    {
        try
        {
            lock (_lock)
            {
                var (length, outcome) = _zone.Respond(message, response, scope, isTcp, searchDomains);
                InjectFaults(message, response, ref length);
                return (length, outcome);
            }
        }
        catch (Exception e)
        {
            onError(e);
            return (0, DnsOutcome.Answered);
        }
    }

    public void Dispose() => Datagrams.Dispose();

    /// <summary>Has a body only in test builds. See <see cref="Machine.NodeParts"/>.</summary>
    static partial void InjectFaults(ReadOnlySpan<byte> query, Span<byte> response, ref int length);
}
