using IpvlanActors.Daemon.Services.Docker.Engine;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Rebuilds the mappings (bindings) from Docker networks to ipvland networks, using dockerd's network list. Only this
/// host's journal records them, so they are lost if it is wiped or restored, and after <c>network recover</c>.
/// </summary>
internal sealed class DockerBindingRestorer(
    DockerCommands commands,
    ReadModels models,
    DockerApi api,
    string driver,
    ILoggingAdapter log
)
{
    private HashSet<NetworkId> _unbound = [];

    /// <summary>Whether the set of ipvland networks without a Docker network has changed since the last poll.</summary>
    public bool NeedsSync => !_unbound.SetEquals(GetUnboundNetworks(models.View.Current));

    /// <returns>
    /// False if a Docker network could not be mapped to its ipvland network, so the caller should retry.
    /// </returns>
    /// <exception cref="HttpRequestException">dockerd is unreachable.</exception>
    public async Task<bool> Rebuild()
    {
        var view = models.View.Current; // Read first, so that a concurrent 'docker network rm' is not undone.
        _unbound = [.. GetUnboundNetworks(view)];
        if (_unbound.Count == 0 || !api.HasSocket)
            return true;
        var isComplete = true;
        foreach (var docker in await api.ListNetworks())
        {
            if (DockerApi.GetPluginName(docker.Driver) != driver || BindRules.Find(docker.Id!, view) is not null)
                continue;
            if (Identify(docker, view) is not { } id || !_unbound.Contains(id))
                continue;
            var usesClusterIpam = DockerApi.GetPluginName(docker.IPAM?.Driver ?? "") == driver;
            var requested = new RuntimeNetwork([.. docker.Subnets], DockerJson.DriverOptions(null), Internal: false)
            {
                UsesClusterIpam = usesClusterIpam,
                HasDefaultPools = usesClusterIpam && IsRecordedAs(id, docker, view),
            };
            if (BindRules.Check(id, docker.Id!, requested, view) is not null)
                continue;
            var isCreator = id == NetworkDriver.ToNetworkId(docker.Id!);
            if (
                await commands.Send(new BindNetworkCommand(id.Value, docker.Id!, isCreator, requested)) is
                { Refused: { } refused }
            )
            {
                log.Warning("Cannot rebind Docker network {Name}: {Cause}", docker.Name, refused.Reasons[0].Text);
                isComplete = false;
            }
        }

        return isComplete;
    }

    /// <summary>Returns whether an ID proves the match, so that the subnets need not confirm it.</summary>
    private static bool IsRecordedAs(NetworkId id, DockerNetwork docker, HostView view) =>
        id == NetworkDriver.ToNetworkId(docker.Id!)
        || NetworkUsers.Contains(view.Networks[id].Spec!, NetworkUsers.ForDocker(docker.Id!));

    /// <summary>
    /// Returns whether the network owned its name at the given time. A deleted network may have had the name earlier.
    /// </summary>
    internal static bool HadNameAt(NetworkId id, DateTimeOffset time, Catalogue catalogue)
    {
        if (!catalogue.Networks.TryGetValue(id, out var entry))
            return false;
        var removed = catalogue.Tombstones.Networks;
        if (removed.Values.Where(n => n.Name == entry.Spec.Name && n.At >= time).MinBy(n => n.At) is { } holder)
            return catalogue.GetKey(holder.Network) == id;
        // A network merged from several keeps only one creation time, so skip the time check for it.
        return entry.Created <= time || catalogue.IsUnified(id);
    }

    /// <summary>
    /// Returns this host's ipvland networks that are not mapped to a Docker network. Skips networks that the registry
    /// has not published yet, because they cannot be matched.
    /// </summary>
    private IEnumerable<NetworkId> GetUnboundNetworks(HostView view) =>
        view
            .Networks.Where(n => n.Value is { Binding: null, Spec.Parents.InContainer: false })
            .Select(n => n.Key)
            .Where(models.Catalogue.Current.Networks.ContainsKey);

    /// <summary>
    /// Finds the ipvland network that a Docker network was created for. Names can be reused, so IDs take precedence.
    /// </summary>
    private NetworkId? Identify(DockerNetwork docker, HostView view)
    {
        var catalogue = models.Catalogue.Current;
        if (DockerNetworkMirror.GetLabelledId(docker, catalogue) is { } labelled)
            return labelled;
        foreach (var (id, entry) in catalogue.Networks)
        {
            if (NetworkUsers.Contains(entry.Spec, NetworkUsers.ForDocker(docker.Id!)))
                return id;
        }

        var own = catalogue.GetKey(NetworkDriver.ToNetworkId(docker.Id!));
        var reference = docker.Options?.GetValueOrDefault(NetworkDriver.NetworkKey);
        if (reference is null || view.Networks.ContainsKey(own) || catalogue.Tombstones.IsRemoved(own))
            return own;
        var (named, refusal) = ReferenceResolver.ResolveOwnName(reference, models);
        return refusal is null && HadNameAt(named, docker.Created ?? default, catalogue) ? named : null;
    }
}
