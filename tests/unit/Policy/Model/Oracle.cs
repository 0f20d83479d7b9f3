using System.Net;

namespace IpvlanActors.Tests.Policy.Model;

/// <summary>A container, a pod or another machine.</summary>
/// <param name="Network">The network's name, or null for a machine.</param>
public sealed record Party(string Name, string? Network, IPAddress[] Addresses)
{
    public string[] Aliases { get; init; } = [];

    /// <summary>The labels as <c>KEY=VALUE</c>.</summary>
    public string[] Labels { get; init; } = [];

    /// <summary>The subnets of its network.</summary>
    public string[] Subnets { get; init; } = [];

    /// <summary>A pod's namespace.</summary>
    public string Namespace { get; init; } = "";

    /// <summary>The TCP and UDP port that a pod names <c>http</c> and <c>dns</c>.</summary>
    public int NamedPort { get; init; }
}

/// <summary>A connection between two parties in one address family.</summary>
/// <param name="Protocol"><c>tcp</c> or <c>udp</c>.</param>
public sealed record Flow(Party From, IPAddress Source, Party To, IPAddress Destination, string Protocol, int Port)
{
    public static readonly int[] Ports = [80, 81, 90];

    public static List<Flow> Between(IReadOnlyList<Party> parties) =>
        [
            .. from client in parties
            from server in parties
            where client != server
            from source in client.Addresses
            from destination in server.Addresses
            where source.AddressFamily == destination.AddressFamily
            from protocol in (string[])["tcp", "udp"]
            from port in Ports
            select new Flow(client, source, server, destination, protocol, port),
        ];

    public override string ToString() => $"{From.Name} ({Source}) to {To.Name} ({Destination}) {Port}/{Protocol}";
}

/// <summary>A rule as a user types it.</summary>
public sealed record TypedRule(string From, string To, string Port)
{
    public override string ToString() => $"{From} {To} {Port}";
}

/// <summary>
/// Evaluates rules directly from the manual's description. It must stay simple, and share no code with the product.
/// </summary>
/// <param name="Modes">The value of the option <c>policy</c> for each network.</param>
public sealed record Oracle(Dictionary<string, string> Modes, List<TypedRule> Rules)
{
    private static readonly string[] PrivateRanges = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"];
    private static readonly string[] Services =
    [
        "80",
        "81/tcp",
        "80/udp",
        "80-81",
        "81-90/udp",
        "82-89",
        "udp",
        "all",
        "icmp",
        "80/sctp",
        "vrrp",
        "proto/17",
    ];

    private ILookup<string, IPNetwork> Subnets { get; init; } = null!;

    /// <summary>Generates rules that use every kind of selector and port.</summary>
    public static Oracle Generate(Random random, IReadOnlyList<Party> parties)
    {
        var networks = parties.Select(p => p.Network).OfType<string>().Distinct().ToList();
        var modes = networks.ToDictionary(n => n, _ => random.Pick("closed", "closed", "open", "open", "audit"));
        modes[random.Pick([.. networks])] = "closed";
        var rules = Enumerable
            .Range(0, random.Next(2, 12))
            .Select(_ => new TypedRule(GenerateSelector(), GenerateSelector(), random.Pick(Services)))
            .Where(r => !(IsAddress(r.From) && IsAddress(r.To) && r.From.Contains(':') != r.To.Contains(':')));
        var subnets = parties.SelectMany(p => p.Subnets, (p, subnet) => (p.Network, subnet));
        return new(modes, [.. rules]) { Subnets = subnets.ToLookup(s => s.Network!, s => IPNetwork.Parse(s.subnet)) };

        string GenerateSelector() =>
            (random.Pick([.. parties]), random.Next(10)) switch
            {
                (_, 0) => "any",
                (_, 8) => "any@outside",
                (_, 9) => "any@internet",
                ({ Network: { } network }, 1 or 2) => network,
                ({ Network: { } network } party, 3) => $"{network}/{party.Name.ToUpperInvariant()}",
                ({ Network: { } network, Aliases: [var alias, ..] }, 4) => $"{network}/{alias}",
                ({ Network: { } network, Labels: [_, ..] labels }, 5) => $"{network}/{random.Pick(labels)}",
                (var party, _) => random.PrefixAround(random.Pick(party.Addresses)),
            };
    }

    public bool NeedsRule(Flow flow, string mode) =>
        new[] { flow.From, flow.To }.Any(party => party.Network is { } network && Modes[network] == mode);

    public bool HasRule(Flow flow) => FindRules(flow).Count > 0;

    public bool Allows(Flow flow) =>
        IsOpened(flow.From, FindRules(flow).Select(r => (r.From, r.To)))
        && IsOpened(flow.To, FindRules(flow).Select(r => (r.To, r.From)));

    public override string ToString() => $"{string.Join(", ", Modes)}\n{string.Join('\n', Rules)}";

    private List<TypedRule> FindRules(Flow flow) =>
        Rules.FindAll(r =>
            Matches(r.From, flow.From, flow.Source) && Matches(r.To, flow.To, flow.Destination) && Matches(r.Port, flow)
        );

    /// <summary>A rule that names another network counts for a closed party only if it names that party too.</summary>
    private bool IsOpened(Party party, IEnumerable<(string Own, string Peer)> rules) =>
        party.Network is not { } network
        || Modes[network] != "closed"
        || rules.Any(r =>
            Names(r.Own, network) || !Modes.Keys.Any(other => other != network && NamesPeer(r.Peer, other))
        );

    private bool NamesPeer(string selector, string network) =>
        Names(selector, network) && (!IsAddress(selector) || Modes[network] != "open");

    private bool Names(string selector, string network) =>
        IPNetwork.TryParse(selector, out var prefix)
            ? Subnets[network].Any(s => s.Contains(prefix.BaseAddress) && s.PrefixLength <= prefix.PrefixLength)
            : selector.Split('/')[0] == network;

    private static bool IsAddress(string selector) => IPNetwork.TryParse(selector, out _);

    private static bool Matches(string selector, Party party, IPAddress address)
    {
        if (selector == "any")
            return true;
        if (selector == "any@outside")
            return party.Network is null;
        if (selector == "any@internet")
            return party.Network is null && !PrivateRanges.Any(range => IPNetwork.Parse(range).Contains(address));
        if (IsAddress(selector))
            return IPNetwork.Parse(selector).Contains(address);
        var parts = selector.Split('/', 2);
        return parts[0] == party.Network
            && (
                parts.Length == 1
                || party.Labels.Contains(parts[1])
                || party.Aliases.Append(party.Name).Contains(parts[1], StringComparer.OrdinalIgnoreCase)
            );
    }

    private static bool Matches(string port, Flow flow)
    {
        if (!char.IsAsciiDigit(port[0]))
            return port == "all" || port == flow.Protocol || (port, flow.Protocol) is ("proto/17", "udp");
        var parts = port.Split('/');
        var ends = parts[0].Split('-').Select(int.Parse).ToList();
        return (parts.Length == 1 ? "tcp" : parts[1]) == flow.Protocol && ends[0] <= flow.Port && flow.Port <= ends[^1];
    }
}

internal static class RandomChoices
{
    public static T Pick<T>(this Random random, params T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>Returns a prefix that contains the address, with at most this many host bits.</summary>
    public static string PrefixAround(this Random random, IPAddress address, int maxHostBits = 128)
    {
        var bytes = address.GetAddressBytes();
        var hostBits = Math.Min(random.Pick(0, 0, 1, 3, 7, 16, 128), Math.Min(maxHostBits, bytes.Length * 8));
        for (var bit = 0; bit < hostBits; bit++)
            bytes[^(1 + (bit / 8))] &= (byte)~(1 << (bit % 8));
        return $"{new IPAddress(bytes)}/{(bytes.Length * 8) - hostBits}";
    }
}
