namespace IpvlanActors.Ctl.Bgp;

/// <summary>A router as seen by this host's BGP daemon.</summary>
/// <param name="State">The state reported by the daemon, <c>Established</c> if the session is up.</param>
/// <param name="Announced">The prefixes advertised to the router.</param>
internal sealed record BgpPeer(string Router, string Daemon, string State, IReadOnlyList<string> Announced)
{
    public bool IsSameFamily(string prefix) => IsV6(prefix) == IsV6(Router);

    private static bool IsV6(string text) => text.Contains(':', StringComparison.Ordinal);
}
