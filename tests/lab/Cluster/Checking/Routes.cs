using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Tests.Lab.Cluster.Checking;

/// <summary>
/// Checks the peer route invariants that hold even during faults. I3: the next hop is a current or former owner of the
/// prefix, and a route never reverts to an older claim. I4: a host never routes its own block to a peer.
/// </summary>
internal static class Routes
{
    /// <summary>How long the kernel may lag behind a journal on a busy machine.</summary>
    private static readonly TimeSpan Lag = TimeSpan.FromSeconds(5);

    public static IEnumerable<Violation> Check(Evidence evidence, Claims claims) =>
        evidence.Hosts.SelectMany(host => OfHost(host, evidence, claims));

    private static IEnumerable<Violation> OfHost(HostStory host, Evidence evidence, Claims claims)
    {
        var highest = new Dictionary<Prefix, long>();
        var before = DateTimeOffset.MinValue;
        foreach (var round in evidence.Rounds)
        {
            if (round.Looks.FirstOrDefault(l => l.Host == host.Name) is not { } look)
                continue;
            if (host.Wipes.Any(w => w > before && w <= round.Until))
                highest.Clear();
            before = round.Until;
            foreach (var route in look.Routes)
            {
                foreach (var violation in OfRoute(route, host, round, evidence, claims, highest))
                    yield return violation;
            }
        }
    }

    private static IEnumerable<Violation> OfRoute(
        SeenRoute route,
        HostStory host,
        Round round,
        Evidence evidence,
        Claims claims,
        Dictionary<Prefix, long> highest
    )
    {
        var where = $"{host.Name} had {route} at {Checker.Time(round.From)}";
        var target = evidence.Hosts.FirstOrDefault(h => h.Addresses.Contains(route.Via))?.Name;
        if (target is null || target == host.Name)
        {
            yield return new(
                "I3",
                $"{where}: {(target is null ? "no host has ever had" : "that host itself has")} that address"
            );
            yield break;
        }

        if (claims.EpochOf(target, route.Destination, round.Until) is not { } epoch)
        {
            yield return new("I3", $"{where}, but {target} has never owned the prefix");
        }
        else if (highest.GetValueOrDefault(route.Destination) is var high && epoch < high)
        {
            yield return new(
                "I3",
                $"{where}, reverting from a claim at epoch {high} to {target}'s claim at epoch {epoch}"
            );
        }
        else
        {
            highest[route.Destination] = epoch;
        }

        if (IsOwn(route.Destination, host, round, claims))
            yield return new("I4", $"{where}, which was its own block");
    }

    /// <summary>Checks whether the host owned the prefix both well before and after the snapshot.</summary>
    private static bool IsOwn(Prefix prefix, HostStory host, Round round, Claims claims) =>
        claims.OwnerAt(prefix, round.From - Lag) == host.Name
        && claims.OwnerAt(prefix, round.Until) == host.Name
        && HeldBlocks.Of(host, round.From - Lag).Any(b => b.Overlaps(prefix))
        && HeldBlocks.Of(host, round.Until).Any(b => b.Overlaps(prefix));
}
