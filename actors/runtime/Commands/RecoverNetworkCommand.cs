using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Restores a removed network.</summary>
/// <param name="Network">Its name, its ID, or a unique prefix of the ID.</param>
public sealed record RecoverNetworkCommand(string Network) : AdminCommand<NetworkReply>(CommandQueue.Endpoints)
{
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(20);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network));

    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        var models = context.Models;
        var (removed, notFound) = ReferenceResolver.ResolveRemovedNetwork(Network, models.Catalogue.Current);
        if (removed is null)
            return notFound!;
        if (CheckHostsReachable(context.Node) is { } absent)
            return absent;

        var granted = await context.AskRegistry(
            new RecoverNetworkRequest(context.Now(), removed.Network, NetworkId.From(Guid.NewGuid()))
        );
        if (granted.Refused is { } refused)
            return refused;
        return await models.WaitUntil(() => models.Catalogue.Current.Networks.ContainsKey(LocalId()), ReportTimeout)
            ? new NetworkReply(LocalId(), removed.Name)
            : new Refusal(
                RefusalCodes.OutcomeUnknown,
                $"network {removed.Name} will be restored once every host has reported. "
                    + "Run 'ipvlanctl status' to see which hosts are missing."
            );

        NetworkId LocalId() => models.Catalogue.Current.GetKey(granted.Value.Network);
    }

    /// <summary>
    /// Returns an error if any host is down. Restoring a network suspends the registry until every host has sent its
    /// state.
    /// </summary>
    private static Refusal? CheckHostsReachable(NodeContext node)
    {
        var reachable = node
            .ReadModels.Cluster.Current.Members.Where(m => m.Reachable)
            .Select(m => m.Host)
            .Append(node.Host)
            .ToHashSet();
        var down = node
            .ReadModels.Catalogue.Current.Hosts.Where(h => !reachable.Contains(h.Key))
            .Select(h => h.Value.Name)
            .ToList();
        return down.Count == 0
            ? null
            : new(
                RefusalCodes.HostUnreachable,
                $"these hosts are unreachable and may have containers in the network: {string.Join(", ", down)}. "
                    + "Start them, or run 'ipvlanctl cluster forget HOST'."
            );
    }
}
