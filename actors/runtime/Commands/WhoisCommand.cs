using System.Runtime.CompilerServices;
using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Directory;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Searches the journals of all hosts for an address or a name. It has no queue, because each host limits its own
/// searches, and slow searches must not take the place of joins.
/// </summary>
public sealed record WhoisCommand(EndpointSearch Search) : ReaderCommand<WhoisReport>(CommandQueue.None)
{
    /// <summary>The deadline for all hosts. Shorter than the 12 s after which the .NET client retries.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    public override Refusal? CheckLimits() => Search.Validate();

    public override async Task<Result<WhoisReport>> Handle(CommandContext context)
    {
        var (search, node) = (Search, context.Node);

        // Events and the wire format have millisecond precision.
        if (search.At is { } at)
            search = search with { At = DateTimeOffset.FromUnixTimeMilliseconds(at.ToUnixTimeMilliseconds()) };
        var models = node.ReadModels;
        var catalogue = models.Catalogue.Current;
        var current = catalogue
            .Hosts.Keys.Concat(models.Cluster.Current.Members.Select(m => m.Host).OfType<HostId>())
            .Prepend(node.Host)
            .ToList();
        var forgotten = catalogue.Tombstones.HostRemovals.Keys.Except(current).ToList();
        var hosts = current.Union(KnownMembers.GetAll(models).Select(m => m.Host).Except(forgotten));
        var replies = await node.Queries.AskAll(hosts, new WhoisQuery(search), QueryTimeout);
        return WhoisReportBuilder.Build(
            search,
            [.. replies.Select(r => new HostMatches(r.Host, GetName(r.Host), r.Result.Map(reply => reply.Matches)))],
            forgotten.Select(GetName)
        );

        string GetName(HostId host) => host == node.Host ? node.HostName : KnownMembers.GetName(host, models);
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(Wire.Request.AskOneofCase.Whois, request => FromProto(request.Whois), ClientReplies.ToProto);

    private static WhoisCommand FromProto(Wire.Whois whois) =>
        new(
            new EndpointSearch(
                whois.Text,
                whois.HasAtMs ? FromWire.ToTimestamp(whois.AtMs) : null,
                whois.HasLimit ? whois.Limit : EndpointSearch.DefaultLimit
            )
        );
}
