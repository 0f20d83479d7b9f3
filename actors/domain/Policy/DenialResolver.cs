using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Listings;

namespace IpvlanActors.Domain.Policy;

/// <summary>A denial and the host that recorded it.</summary>
/// <param name="Last">The time of the last packet.</param>
public sealed record HostDenial(HostId Host, string HostName, Denial Denial, DateTimeOffset Last);

/// <summary>The evidence about who had an address.</summary>
/// <param name="Current">Returns the endpoint that has an address now, or null.</param>
/// <param name="Changed">The periods of the endpoints that have changed since the oldest denial.</param>
/// <param name="IsInBlock">Returns whether only a container can have an address.</param>
public sealed record AddressEvidence(
    Func<Ip, DirectoryEntry?> Current,
    ILookup<Ip, AddressPeriod> Changed,
    Func<Ip, bool> IsInBlock
)
{
    /// <summary>The names of the hosts whose changes are unknown.</summary>
    public IReadOnlyDictionary<HostId, string> Unconfirmed { get; init; } = new Dictionary<HostId, string>();
}

/// <summary>
/// Names the ends of denials as they were at the time, and notes where a rule would differ from the record. Not
/// thread-safe.
/// </summary>
public sealed class DenialResolver(PolicyCompiler compiler, AddressEvidence evidence)
{
    private const int MaxNamed = 3;

    private static readonly Ip Broadcast = Ip.Parse("255.255.255.255");

    private readonly List<Ip> _vacated = [];

    /// <summary>The addresses of containers whose holder could not be found so far.</summary>
    public IEnumerable<Ip> Vacated => _vacated.Distinct();

    private HashSet<Ip> Gateways =>
        field ??= [.. compiler.Input.Networks.All.Values.SelectMany(AddressScopes.GetGateways)];

    private Dictionary<EndpointId, DirectoryEntry> Endpoints =>
        field ??= compiler
            .Input.Endpoints.Where(e => e.IsJoined)
            .DistinctBy(e => e.Endpoint)
            .ToDictionary(e => e.Endpoint);

    private ILookup<string, DirectoryEntry> Members =>
        field ??= Endpoints
            .Values.SelectMany(e => RuleIndex.GetIdentities(e, compiler.GetNames(e.Network)), (e, id) => (e, id))
            .ToLookup(m => m.id, m => m.e);

    /// <summary>Returns the addresses whose holders must be looked up.</summary>
    public static IEnumerable<AddressUse> GetUses(HostDenial record) =>
        record.Denial.Kind switch
        {
            DenialKind.Connection =>
            [
                new(record.Denial.Source, record.Last),
                new(record.Denial.Destination, record.Last),
            ],
            DenialKind.Clients => [new(record.Denial.Destination, record.Last)],
            DenialKind.Servers => [new(record.Denial.Source, record.Last)],
            _ => [],
        };

    public DenialDetail DescribeConnection(HostDenial record)
    {
        var denial = record.Denial;
        var source = denial.Kind == DenialKind.Clients ? GetSummary(denial) : Resolve(denial.Source, record);
        var target =
            denial.Kind == DenialKind.Servers
                ? GetSummary(denial)
                : FindReceiver(denial, source) ?? Resolve(denial.Destination, record);
        var portNote = denial.Port.IsEveryPort
            ? $"the packets have no port or protocol that a rule can name, and '{denial.Port}' would allow far more"
            : "";
        return new(
            GetVerdict(denial),
            source.Selector.Text,
            target.Selector.Text,
            denial.Port.ToString(),
            denial.Kind == DenialKind.Clients ? denial.Summary : denial.Source.ToString(),
            denial.Kind == DenialKind.Servers ? denial.Summary : denial.Destination.ToString(),
            denial.Packets,
            record.Last,
            record.HostName
        )
        {
            Allowed = IsAllowed(source, target, denial.Port),
            Note = Join(source.Note, target.Note, portNote, DescribeMasquerading(source, target, record)),
            Unsafe = source.IsUnsafe || target.IsUnsafe || denial.Port.IsEveryPort,
        };
    }

    /// <returns>The row, or null if the container is gone or may use the address by now.</returns>
    public SourceDenialDetail? DescribeSource(HostDenial record)
    {
        var denial = record.Denial;
        if (denial.Recorder is not { } id || Endpoints.GetValueOrDefault(id) is not { } endpoint)
            return null;
        var addresses = Selector.Parse(denial.Summary).Selector ?? Selector.For(Prefix.Single(denial.Source));
        var covered = addresses.Prefix ?? Prefix.Create(denial.Source, 0);
        if (compiler.Compile(endpoint, FilterPlace.Container).Addresses.Any(a => a.Local.Contains(covered)))
            return null;
        var sender = Name(GetAddress(endpoint, denial.Source), endpoint);
        var (note, isUnsafe) =
            denial.Summary.Length > 0 ? (DescribeSummary(denial), addresses == Selector.Any)
            : evidence.Current(denial.Source) is { } owner ? ($"{denial.Source} belongs to {owner.DisplayName}", true)
            : evidence.IsInBlock(denial.Source) ? ($"ipvland may assign {denial.Source} to another container", true)
            : ("", false);
        return new(
            GetVerdict(denial),
            sender.Selector.Text,
            addresses.Text,
            denial.Packets,
            record.Last,
            record.HostName
        )
        {
            Note = Join(sender.Note, note),
            Unsafe = isUnsafe || sender.Selector.Network is null,
        };
    }

    /// <summary>Only a host that masquerades a client records it for a container on another host.</summary>
    private string DescribeMasquerading(End source, End target, HostDenial record) =>
        source.Flow is not { Endpoint: null, Address: var client } ? ""
        : compiler.Input.IsHost(client)
            ? $"{client} is a host, and may stand for clients that it masquerades. They need rules too, and are "
                + "recorded once this one exists, so apply it and run 'policy suggest' again"
        : record.Denial.Recorder is null && target.Flow?.Endpoint is { } server && server.Host != record.Host
            ? $"{client} is a client behind host {record.HostName}. A rule for it also admits that address on other "
                + "hosts, as with Docker's bridge"
        : "";

    private static string GetVerdict(Denial denial) => denial.IsAudit ? "audited" : "denied";

    private static string Join(params string[] notes) => string.Join("; ", notes.Where(n => n.Length > 0).Distinct());

    private static Ip GetAddress(DirectoryEntry endpoint, Ip peer) =>
        PolicyCompiler.GetAddresses(endpoint).FirstOrDefault(a => a.Family == peer.Family, peer);

    private static string DescribeSummary(Denial denial) =>
        denial.SummaryCount == 0
            ? "other traffic had filled the records, so the addresses are unknown"
            : $"{denial.Summary} stands for {denial.SummaryCount} recorded addresses, and matches others too";

    private static End GetSummary(Denial denial)
    {
        var selector = Selector.Parse(denial.Summary).Selector;
        return new(null, selector ?? Selector.Outside, DescribeSummary(denial))
        {
            IsUnsafe = selector is null || denial.SummaryCount == 0,
        };
    }

    /// <summary>The receiver of a multicast or broadcast packet needs a rule that names it, not the group.</summary>
    private End? FindReceiver(Denial denial, End source) =>
        denial.Recorder is { } id
        && source.Flow?.Endpoint?.Endpoint != id
        && Endpoints.GetValueOrDefault(id) is { } receiver
        && (
            denial.Destination.IsMulticast
            || denial.Destination == Broadcast
            || receiver.Addresses.Any(a =>
                a is { Address.IsV4: true, PrefixLength: < 31 } && a.Prefix.Last == denial.Destination
            )
        )
            ? Name(GetAddress(receiver, denial.Destination), receiver)
            : null;

    private End Resolve(Ip address, HostDenial record)
    {
        var (periods, current) = (evidence.Changed[address].ToList(), evidence.Current(address));

        // Times from one host need no tolerance, which would make a quick succession ambiguous.
        var holders = periods.FindAll(p => p.Endpoint.Host == record.Host && p.Includes(record.Last, TimeSpan.Zero));
        if (holders.Count == 0)
            holders = periods.FindAll(p => p.Includes(record.Last, AddressPeriod.ClockTolerance));
        var ends = holders.ConvertAll(p => NameHolder(p, current));
        if (current is not null && !periods.Exists(p => p.Endpoint.Endpoint == current.Endpoint))
            ends.Add(NameUnchanged(address, current));
        var plain = new End(new(address, null), Selector.For(Prefix.Single(address)), "");
        switch (ends.DistinctBy(e => e.Selector).ToList())
        {
            case [var only]:
                return only;
            case [_, ..] several:
                var names = string.Join(" or ", several.Take(MaxNamed).Select(e => e.Selector));
                return plain with { Note = $"{address} belonged to {names} at that time", IsUnsafe = true };
            case [] when current is not null || (evidence.IsInBlock(address) && !Gateways.Contains(address)):
                _vacated.Add(address);
                return plain with { Note = $"no known container had {address} at that time", IsUnsafe = true };
            default:
                return plain;
        }
    }

    private End NameUnchanged(Ip address, DirectoryEntry endpoint)
    {
        var end = Name(address, endpoint);
        return evidence.Unconfirmed.TryGetValue(endpoint.Host, out var host)
            ? end with
            {
                Note = Join(end.Note, $"host {host} did not confirm that {end.Selector} had {address} at that time"),
            }
            : end;
    }

    private End NameHolder(AddressPeriod holder, DirectoryEntry? current)
    {
        if (current?.Endpoint == holder.Endpoint.Endpoint)
            return Name(holder.Address, current);
        var end = Name(holder.Address, holder.Endpoint) with { IsPast = true };
        return end.Selector.Network is null
            ? end with
            {
                Note = $"no rule can name the container that had {holder.Address}",
                IsUnsafe = true,
            }
            : end;
    }

    /// <summary>Notes other containers that have the name too, unless they are replicas of the same service.</summary>
    private End Name(Ip address, DirectoryEntry endpoint)
    {
        var selector = compiler.Suggest(new(address, endpoint));
        var others = Members[selector.Text]
            .Where(e => e.Names.Project != endpoint.Names.Project || compiler.Suggest(new(address, e)) != selector)
            .Select(e => e.DisplayName == endpoint.DisplayName ? $"another {e.DisplayName}" : e.DisplayName)
            .Order(StringComparer.Ordinal)
            .Take(MaxNamed)
            .ToList();
        var note = others.Count == 0 ? "" : $"{selector} also matches {string.Join(", ", others)}";
        return new(new(address, endpoint), selector, note);
    }

    /// <summary>The filters know only present containers and single addresses, so other ends need a rule.</summary>
    private bool IsAllowed(End source, End target, PortRange port)
    {
        if ((source, target) is ({ IsPast: false, Flow: { } client }, { IsPast: false, Flow: { } server }))
        {
            var finding = compiler.Explain(client, server, port);
            return finding.Verdict == FilterVerdict.Allow && (finding.IsRestricted || finding.Rule is not null);
        }

        var (from, to) = ((GetSelectors(source), source.Flow?.Endpoint), (GetSelectors(target), target.Flow?.Endpoint));
        return compiler.FindRule(from, to, port) is not null;
    }

    private IEnumerable<string> GetSelectors(End end) =>
        end.Flow is { } flow ? compiler.GetSelectors(flow)
        : end.Selector.Prefix is { } prefix
            ? compiler.Input.Rules.Match(prefix).Concat(compiler.Scopes.Match(prefix).Select(s => s.Text))
        : [end.Selector.Text, Selector.Outside.Text, Selector.Any.Text];

    /// <param name="Flow">The address and its holder, or null for a summary.</param>
    private sealed record End(FlowEnd? Flow, Selector Selector, string Note)
    {
        public bool IsUnsafe { get; init; }

        /// <summary>Whether the container no longer has the address.</summary>
        public bool IsPast { get; init; }
    }
}
