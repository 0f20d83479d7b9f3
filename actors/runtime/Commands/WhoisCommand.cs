using System.Runtime.CompilerServices;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.History;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Searches the journals of all hosts for an address or a name. It has no queue, because each host limits its own
/// searches, and slow searches must not take the place of joins.
/// </summary>
public sealed record WhoisCommand(EndpointSearch Search) : ReaderCommand<WhoisReport>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => Search.Validate();

    public override async Task<Result<WhoisReport>> Handle(CommandContext context)
    {
        var search = Search with { At = Truncate(Search.At), Until = Truncate(Search.Until) };
        if (search.Until == search.At)
            search = search with { Until = null };
        var hosts = new JournalHosts(context.Node);
        var replies = await hosts.AskAll(new WhoisQuery(search));
        return WhoisReportBuilder.Build(
            search,
            [
                .. replies.Select(r => new HostMatches(r.Host, hosts.GetName(r.Host), r.Result.Map(m => m.Matches))
                {
                    LastKnown = JournalHosts.IsUnreachable(r.Result.Refusal) ? FindLastKnown(r.Host) : [],
                }),
            ],
            hosts.Forgotten.Select(hosts.GetName)
        );

        IEnumerable<EndpointRecord> FindLastKnown(HostId host) =>
            from entry in context.Models.Directory.Current.GetEndpoints(host)
            let record = search.MatchLastKnown(entry, hosts.FindFailure(host) ?? context.Node.Clock.GetUtcNow())
            where record is not null
            select record with
            {
                NetworkName = HistoryQueries.GetNetworkName(entry.Network, context.Models),
            };
    }

    /// <summary>Events and the wire format have millisecond precision.</summary>
    private static DateTimeOffset? Truncate(DateTimeOffset? time) =>
        time is { } value ? DateTimeOffset.FromUnixTimeMilliseconds(value.ToUnixTimeMilliseconds()) : null;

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
            {
                Until = whois.HasUntilMs ? FromWire.ToTimestamp(whois.UntilMs) : null,
            }
        );
}
