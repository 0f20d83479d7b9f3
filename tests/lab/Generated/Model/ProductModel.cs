using System.Net;

namespace IpvlanActors.Tests.Lab.Generated.Model;

/// <summary>A container whose join was acknowledged, a host or a machine on the LAN.</summary>
/// <param name="host">The host that it runs on.</param>
/// <param name="space">The path of its network namespace.</param>
internal sealed class Party(string name, string host, string space)
{
    public const string Lan = "lan";

    public string Name => name;

    public string Host => host;

    public string Space => space;

    /// <summary>The addresses in each network, in the order of joining. A machine's own have the network "".</summary>
    public List<(string Network, IPAddress Address)> Addresses { get; } = [];

    public IEnumerable<string> Networks => Addresses.Select(a => a.Network).Distinct();

    /// <summary>The name that it shares with its replicas.</summary>
    public string Alias { get; init; } = "";

    public string Tier { get; init; } = "";

    /// <summary>The Compose project, or null outside Docker.</summary>
    public string? Project { get; init; }

    /// <summary>Whether it has a label for a reverse proxy, in a network with discovery.</summary>
    public bool IsLabelled { get; init; }

    /// <summary>The host port that leads to port 80 in its first network.</summary>
    public int? PublishedPort { get; init; }

    /// <summary>Whether every host has had time to learn of it.</summary>
    public bool IsSettled { get; set; }

    public override string ToString() => name == host ? name : $"{name} on {host}";
}

internal sealed record Rule(string From, string To, string Port)
{
    public override string ToString() => $"{From} {To} {Port}";
}

/// <summary>What the faults permit, by host name.</summary>
internal interface IConditions
{
    /// <summary>Whether a host still runs the previous release, which does not isolate NAT networks.</summary>
    bool HasOldHosts { get; }

    /// <summary>Whether packets get from each to the other.</summary>
    bool CarryPackets(string one, string other);

    /// <summary>Whether both have a working registry and can tell each other of changes.</summary>
    bool AreInSync(string one, string other);

    /// <summary>Whether a fault may have cost the host routes that only working daemons restore.</summary>
    bool IsDisturbed(string host);

    bool AnswersQueries(string host);

    bool IsOff(string host);

    int GetRack(string host);
}

/// <summary>
/// The acknowledged state of the cluster. It shares no code with the product: <see cref="FlowModel"/> and
/// <see cref="NameModel"/> derive their predictions from it as the manual describes.
/// </summary>
internal sealed class ProductModel
{
    public List<NetworkPlan> Networks { get; } = [];

    public List<Rule> Rules { get; } = [];

    public List<Party> Containers { get; } = [];

    /// <summary>The containers that have ended in this round.</summary>
    public List<Party> Ended { get; } = [];

    /// <summary>The hosts and the machine on the LAN.</summary>
    public List<Party> Machines { get; } = [];

    /// <summary>The hosts that a command reported as pending. They may not enforce its change.</summary>
    public HashSet<string> Outdated { get; } = [];

    /// <summary>The host through which the LAN's machine routes, or null if it has no route to containers.</summary>
    public string? EntryHost { get; set; }

    public NetworkPlan? Find(string network) => Networks.Find(n => n.Name == network);

    /// <summary>Whether what two parties know of each other must be complete.</summary>
    public static bool MustKnow(Party one, Party other, IConditions conditions) =>
        conditions.CarryPackets(one.Host, other.Host)
        && (
            conditions.AreInSync(one.Host, other.Host)
            || new[] { one, other }.All(p => p.IsSettled && !conditions.IsDisturbed(p.Host))
        );
}
