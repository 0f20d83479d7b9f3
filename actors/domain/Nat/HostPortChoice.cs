namespace IpvlanActors.Domain.Nat;

/// <summary>Reads port mappings that leave the choice of the host port to this host.</summary>
public static class HostPortChoice
{
    /// <summary>
    /// The host ports for a mapping that names none. They are above Linux's default ephemeral range, from which Docker
    /// chooses the ports of its bridges without knowing ours.
    /// </summary>
    public const string DefaultRange = "61000-65535";

    /// <summary>Follows <see cref="DefaultRange"/>, all of which a TURN server's range can cover.</summary>
    private const ushort FirstFallback = 32768;

    /// <summary>
    /// Parses <c>[ADDRESS:]FIRST-LAST:PORT/PROTOCOL</c>, which offers several host ports for one port.
    /// </summary>
    /// <returns>The mappings to choose from, or null if the text has another form.</returns>
    public static IEnumerable<PublishedPort>? GetCandidates(string text)
    {
        if (
            text.Split(':') is not [.. var address, var range, var target]
            || range.Split('-') is not [var first, var last]
            || Parse(first) is not [var lowest]
            || Parse(last) is not [var highest]
            || highest.HostPort < lowest.HostPort
        )
        {
            return null;
        }

        return Enumerable
            .Range(lowest.HostPort, highest.HostPort - lowest.HostPort + 1)
            .Concat(range == DefaultRange ? Enumerable.Range(FirstFallback, lowest.HostPort - FirstFallback) : [])
            .Select(port => lowest with { HostPort = (ushort)port });

        PublishedPort[]? Parse(string hostPort) =>
            PublishedPort.Parse(string.Join(':', [.. address, hostPort, target]))?.ToArray();
    }
}
