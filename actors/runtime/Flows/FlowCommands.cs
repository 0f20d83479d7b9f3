using System.Runtime.CompilerServices;
using Google.Protobuf;
using Google.Protobuf.Collections;
using IpvlanActors.Domain.Flows;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Policy;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Flows;

/// <summary>Lists the recent connections of the containers on all hosts. An empty filter selects all.</summary>
public sealed record ListFlowsCommand(string From = "", string To = "", string Network = "")
    : ReaderCommand<FlowReport>(CommandQueue.None)
{
    /// <summary>The age up to which a denial is listed.</summary>
    internal static readonly TimeSpan DenialWindow = TimeSpan.FromMinutes(5);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("from", From), ("to", To), ("network", Network));

    public override async Task<Result<FlowReport>> Handle(CommandContext context)
    {
        var (node, models) = (context.Node, context.Models);
        var (network, refusal) = ReferenceResolver.ResolveFilter(ClientCommands.NullIfEmpty(Network), models);
        if (refusal is not null)
            return refusal;
        var denying = models.Policy.IsUsed
            ? new ListDenialsCommand().Handle(context)
            : Task.FromResult<Result<DenialReport>>(new DenialReport([], []));
        var (replies, gaps) = await FlowHosts.Ask(node, new FlowsQuery(network), r => r.Gaps);
        var denied = await denying;
        if (denied.Refusal is { } failure)
            return failure;

        var (input, directory) = (models.Policy.GetInput(), models.Directory.Current);
        var builder = new FlowListBuilder(
            new PolicyCompiler(input),
            address =>
                directory.FindByAddress(address).FirstOrDefault(e => e.IsJoined) ?? directory.FindHolder(address),
            input.OtherHosts.SetItems(input.HostAddresses.Select(a => KeyValuePair.Create(a, node.Host))),
            host => host == node.Host ? node.HostName : KnownMembers.GetName(host, models)
        );
        var since = node.Clock.GetUtcNow() - DenialWindow;
        var (flows, unknown) = builder.Build(
            replies.SelectMany(r => r.Flows),
            replies.SelectMany(r => r.Tracked).ToHashSet(),
            denied.Value.Denials.Where(d => d.Last >= since),
            new(From, To, network)
        );
        return unknown is null ? new FlowReport(flows, [.. gaps.Union(denied.Value.Gaps)]) : unknown;
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.ListFlows,
            r => new ListFlowsCommand(r.ListFlows.From, r.ListFlows.To, r.ListFlows.Network),
            report =>
            {
                var list = new Wire.FlowList();
                FlowHosts.Fill(list.Flows, list.Gaps, [.. report.Flows.Select(ClientMapper.ToProto)], report.Gaps);
                return new() { Flows = list };
            }
        );
}

/// <summary>Lists the counters of the joined endpoints on all hosts, in one network or in all.</summary>
public sealed record ListTrafficCommand(string Network = "") : ReaderCommand<TrafficReport>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network));

    public override async Task<Result<TrafficReport>> Handle(CommandContext context)
    {
        var (network, refusal) = ReferenceResolver.ResolveFilter(ClientCommands.NullIfEmpty(Network), context.Models);
        if (refusal is not null)
            return refusal;
        var (replies, gaps) = await FlowHosts.Ask(context.Node, new TrafficQuery(network), r => r.Gaps);
        return new TrafficReport(
            [.. replies.SelectMany(r => r.Endpoints).OrderByDescending(e => e.ReceivedBytes + e.SentBytes)],
            gaps
        );
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.ListTraffic,
            r => new ListTrafficCommand(r.ListTraffic.Network),
            report =>
            {
                var list = new Wire.TrafficList();
                var rows = report.Endpoints.Select(ClientMapper.ToProto);
                FlowHosts.Fill(list.Endpoints, list.Gaps, [.. rows], report.Gaps);
                return new() { Traffic = list };
            }
        );
}

/// <summary>The steps that both listings share.</summary>
internal static class FlowHosts
{
    /// <summary>Leaves room in a client's message for the gaps.</summary>
    private const int ClientBytes = 48_000;
    private const int MaxClientGaps = 20;

    /// <summary>The deadline for all hosts, which is within the 12 s after which a client retries.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(7);

    /// <summary>Returns the replies of all hosts, and their gaps, including each missing reply.</summary>
    public static async Task<(List<TReply> Replies, List<string> Gaps)> Ask<TReply>(
        NodeContext node,
        IHostQuery<TReply> query,
        Func<TReply, IEnumerable<string>> getGaps
    )
        where TReply : IClusterMessage
    {
        var hosts = node.ReadModels.Catalogue.Current.Hosts.Keys.Prepend(node.Host);
        var results = (await node.Queries.AskAll(hosts, query, QueryTimeout)).Select(r => r.Result).ToList();
        return (
            [.. results.Where(r => r.Refused is null).Select(r => r.Value)],
            [.. results.SelectMany(r => r.Refusal is { } refusal ? [refusal.Text] : getGaps(r.Value)).Distinct()]
        );
    }

    /// <summary>Adds as many rows as fit into a message for a client.</summary>
    public static void Fill<T>(
        RepeatedField<T> rows,
        RepeatedField<string> gaps,
        List<T> allRows,
        IEnumerable<string> allGaps
    )
        where T : IMessage
    {
        var bytes = 0;
        rows.AddRange(allRows.TakeWhile(row => (bytes += row.CalculateSize() + 3) < ClientBytes));
        gaps.AddRange(allGaps.Take(MaxClientGaps));
        if (rows.Count < allRows.Count)
            gaps.Add($"only the first {rows.Count} of {allRows.Count} rows fit. Use a filter, or the HTTP API.");
    }
}
