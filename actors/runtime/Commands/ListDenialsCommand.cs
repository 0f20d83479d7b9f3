using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Collects the connections that the filters on all hosts have recently denied or audited.</summary>
public sealed record ListDenialsCommand() : ReaderCommand<DenialReport>(CommandQueue.None)
{
    /// <summary>Leaves room in a client's message for the gaps.</summary>
    private const int ClientBytes = 48_000;
    private const int MaxVacated = 10;

    /// <summary>The deadline for all hosts. Shorter than the 12 s after which the .NET client retries.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    public override Refusal? CheckLimits() => null;

    public override async Task<Result<DenialReport>> Handle(CommandContext context)
    {
        var (node, models) = (context.Node, context.Models);
        var older = models.Cluster.Current.Members.Where(m => m.Lacks(Capability.Policy)).Select(m => m.Host!.Value);
        var hosts = models.Catalogue.Current.Hosts.Keys.Prepend(node.Host).Except(older);
        var replies = await node.Queries.AskAll(hosts, new DenialsQuery(), QueryTimeout);
        var (compiler, now) = (new PolicyCompiler(models.Policy.GetInput()), node.Clock.GetUtcNow());

        // Both ends record an audited connection.
        var denials = replies
            .Where(r => r.Result.Refused is null)
            .SelectMany(r => r.Result.Value.Denials, (r, denial) => (r.Host, Denial: denial))
            .OrderBy(d => d.Denial.Idle)
            .DistinctBy(d => d.Denial with { Packets = 0, Idle = default })
            .ToList();
        var gaps = replies.Select(r =>
            r.Result.Refusal?.Text
            ?? (
                r.Result.Value.HasMore
                    ? $"host {GetName(r.Host)} has more than {DenialsReply.MaxDenials} records."
                    : null
            )
        );
        var vacated = denials
            .SelectMany(d => new[] { d.Denial.Source, d.Denial.Destination })
            .Distinct()
            .Where(IsVacated)
            .Take(MaxVacated)
            .Select(a => $"no known container has {a}. A rule for that address would apply to its next holder.");
        return new DenialReport(
            [.. denials.Select(d => Describe(d.Denial, d.Host))],
            [.. gaps.OfType<string>(), .. vacated]
        );

        // In L2, an address without a container may belong to a device on the LAN.
        bool IsVacated(Ip address) =>
            Find(address).Endpoint is null
            && models.Catalogue.Current.Networks.Values.Any(n =>
                n.Spec.IsRouted && n.Blocks.FindLongestMatch(Prefix.Single(address)) is not null
            );

        string GetName(HostId host) => host == node.Host ? node.HostName : KnownMembers.GetName(host, models);

        FlowEnd Find(Ip address) =>
            new(address, models.Directory.Current.FindByAddress(address).FirstOrDefault(e => e.IsJoined));

        DenialDetail Describe(Denial denial, HostId host)
        {
            var (source, target) = (Find(denial.Source), Find(denial.Destination));
            var finding = compiler.Explain(source, target, denial.Port);
            return new(
                denial.IsAudit ? "audited" : "denied",
                compiler.Suggest(source).Text,
                compiler.Suggest(target).Text,
                denial.Port.ToString(),
                denial.Source.ToString(),
                denial.Destination.ToString(),
                denial.Packets,
                now - denial.Idle,
                GetName(host)
            )
            {
                Allowed = finding.Verdict == FilterVerdict.Allow && (finding.IsRestricted || finding.Rule is not null),
            };
        }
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
        return new() { Denials = list };
    }
}
