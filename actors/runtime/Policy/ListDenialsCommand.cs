using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Policy;

/// <summary>Collects the connections that the filters on all hosts have recently denied or audited.</summary>
public sealed record ListDenialsCommand() : ReaderCommand<DenialReport>(CommandQueue.None)
{
    /// <summary>Leaves room in a client's message for the gaps.</summary>
    private const int ClientBytes = 48_000;
    private const int MaxVacated = 10;

    /// <summary>The deadline for all hosts. Both queries end within the 12 s after which a client retries.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(7);

    private static readonly TimeSpan HistoryTimeout = TimeSpan.FromSeconds(4);

    public override Refusal? CheckLimits() => null;

    public override async Task<Result<DenialReport>> Handle(CommandContext context)
    {
        var (node, models) = (context.Node, context.Models);
        var hosts = models.Catalogue.Current.Hosts.Keys.Prepend(node.Host).Distinct().ToList();
        var replies = await node.Queries.AskAll(hosts, new DenialsQuery(), QueryTimeout);
        var (answered, now) = (replies.Where(r => r.Result.Refused is null).ToList(), node.Clock.GetUtcNow());
        var records = answered
            .SelectMany(
                r => r.Result.Value.Denials,
                (r, d) => new HostDenial(r.Host, GetName(r.Host, node), d, d.Last ?? now - d.Idle)
            )
            .OrderByDescending(r => r.Last)
            .ToList();
        var evidence = await CollectEvidence(node, records, hosts, [.. answered.Select(r => r.Host)]);
        var resolver = new DenialResolver(new(models.Policy.GetInput()), evidence);
        var bySource = records.ToLookup(r => r.Denial.Kind == DenialKind.SourceAddress);

        // Both ends record an audited connection.
        var denials = bySource[false]
            .Select(resolver.DescribeConnection)
            .DistinctBy(d => d with { Packets = 0, Last = default, Host = "" })
            .ToList();
        var gaps = replies.Select(r =>
            r.Result.Refusal?.Text
            ?? (
                r.Result.Value.HasMore
                    ? $"host {GetName(r.Host, node)} has more records than it can keep or send."
                    : null
            )
        );
        var vacated = resolver
            .Vacated.Take(MaxVacated)
            .Select(a => $"no known container had {a} when it was recorded. A rule for it would apply to another.");
        var summaries = records.Exists(r => r.Denial is { SummaryCount: > 0, Kind: not DenialKind.SourceAddress })
            ? $"records of more than {DenialSummary.MaxAddresses} outside addresses are shown as one wider selector."
            : null;
        return new DenialReport(denials, [.. gaps.Concat(vacated).Append(summaries).OfType<string>()])
        {
            Sources = [.. bySource[true].Select(resolver.DescribeSource).OfType<SourceDenialDetail>()],
        };
    }

    private static string GetName(HostId host, NodeContext node) =>
        host == node.Host ? node.HostName : KnownMembers.GetName(host, node.ReadModels);

    /// <summary>Asks the hosts which of their endpoints had the recorded addresses.</summary>
    private static async Task<AddressEvidence> CollectEvidence(
        NodeContext node,
        List<HostDenial> records,
        List<HostId> hosts,
        List<HostId> reachable
    )
    {
        // Read the directory first, so that the journals know of every endpoint in it.
        var (models, directory) = (node.ReadModels, node.ReadModels.Directory.Current);
        var uses = records.SelectMany(DenialResolver.GetUses).Distinct().ToList();
        var query = new HoldersQuery([.. uses.Take(HoldersQuery.MaxUses)]);
        var asked = uses.Count == 0 ? [] : reachable;
        var replies = (await node.Queries.AskAll(asked, query, HistoryTimeout)).RemoveAll(r =>
            r.Result.Refused is not null
        );
        var catalogue = models.Catalogue.Current;
        var holders =
            from reply in replies
            from holder in reply.Result.Value.Holders
            select holder with
            {
                Endpoint = holder.Endpoint with
                {
                    Host = reply.Host,
                    Network = catalogue.GetKey(holder.Endpoint.Network),
                },
            };
        var confirmed = uses.Count > query.Uses.Length ? [] : replies.Select(r => r.Host);

        // In L2, an address without a container may belong to a device on the LAN.
        var routed = catalogue.Networks.Values.Where(n => n.Spec.IsRouted).ToList();
        return new(
            address =>
                directory.FindByAddress(address).FirstOrDefault(e => e.IsJoined) ?? directory.FindHolder(address),
            holders.ToLookup(h => h.Address),
            address => routed.Exists(n => n.Blocks.FindLongestMatch(Prefix.Single(address)) is not null)
        )
        {
            Unconfirmed = hosts.Except(confirmed).ToDictionary(h => h, h => GetName(h, node)),
        };
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(Wire.Request.AskOneofCase.ListDenials, _ => new ListDenialsCommand(), ToProto);

    private static Wire.Reply ToProto(DenialReport report)
    {
        var (list, bytes) = (new Wire.DenialList { Gaps = { report.Gaps.Take(20) } }, 0);
        list.Denials.AddRange(
            report.Denials.Select(ClientMapper.ToProto).TakeWhile(d => (bytes += d.CalculateSize() + 3) < ClientBytes)
        );
        if (list.Denials.Count < report.Denials.Count)
            list.Gaps.Add($"only the newest {list.Denials.Count} records fit. Run 'ipvlanctl policy denied' for all.");
        if (report.Sources.Count > 0)
            list.Gaps.Add("containers have sent from addresses that are not theirs. Run 'ipvlanctl policy denied'.");
        return new() { Denials = list };
    }
}
