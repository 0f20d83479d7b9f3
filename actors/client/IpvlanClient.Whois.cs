using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Searches of the hosts' journals.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>
    /// Finds the endpoints that have or had an address or a name, on any host. Check
    /// <see cref="WhoisReport.IsComplete"/> before concluding that there is none.
    /// </summary>
    /// <param name="addressOrName">An address, a name, or at least 12 digits of a container or endpoint ID.</param>
    /// <param name="at">Selects only the endpoints that existed at this time.</param>
    /// <param name="limit">The maximum number of entries, 100 by default. About 250 fit in one response.</param>
    public async Task<WhoisReport> Whois(
        string addressOrName,
        DateTimeOffset? at = null,
        int? limit = null,
        CancellationToken cancel = default
    )
    {
        var whois = new Wire.Whois { Text = addressOrName };
        if (at is { } time)
            whois.AtMs = time.ToUnixTimeMilliseconds();
        if (limit is { } max)
            whois.Limit = max;

        // The host waits for slow peers for longer than the timeout of other queries.
        return FromWire.Whois(Require((await SendIdempotent(new() { Whois = whois }, cancel)).Whois));
    }
}
