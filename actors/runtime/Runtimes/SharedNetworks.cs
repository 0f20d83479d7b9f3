using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Commands;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>
/// Lets container runtimes on several hosts share one network, and keeps that network until none of them uses it.
/// </summary>
internal sealed class SharedNetworks(CommandContext context)
{
    /// <summary>An update loses only to another host's, so this many hosts can join or leave concurrently.</summary>
    private const int MaxAttempts = 20;

    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan AttachTimeout = TimeSpan.FromSeconds(10);

    private ReadModels Models => context.Models;

    /// <summary>The networks that <see cref="FindByParent"/> compares.</summary>
    public IEnumerable<NetworkId> IdentifiedByParent =>
        Models
            .Catalogue.Current.Networks.Where(n => NetworkEquivalence.IsIdentifiedByParent(n.Value.Spec))
            .Select(n => n.Key);

    /// <summary>Adds a user to the network that is equivalent to a definition whose subnets are taken.</summary>
    /// <param name="parent">The link that the definition selects on this host.</param>
    /// <param name="overlap">The registry's refusal, which is returned if no network has the same subnets.</param>
    public async Task<Result<NetworkReply>> Join(
        NetworkRequest request,
        NetworkSpec requested,
        string parent,
        string user,
        Refusal overlap
    )
    {
        // Another host may have created the network a moment ago.
        await Models.WaitUntil(() => FindOverlapping(requested) is not null, CatalogueTimeout);
        if (
            FindOverlapping(requested) is not { } id
            || GetSpec(id) is not { } existing
            || !NetworkEquivalence.HasSameSubnets(requested, existing)
            || !Principal.Current.MayChangeNetwork(existing.Name)
        )
        {
            return overlap;
        }

        await Models.WaitUntil(() => IsAttachFinished(id), AttachTimeout);
        var attached = Models.View.Current.Networks.GetValueOrDefault(id)?.Parent?.Name.Value;
        var parents = (parent, attached ?? existing.Parents.ForHost(context.Node.HostName));
        if (NetworkEquivalence.FindDifferences(request, requested, existing, parents).ToList() is [_, ..] differences)
        {
            if (ProtectionGap.Find(requested.Options, existing) is { } gap && gap.Explains(differences))
            {
                // Docker networks with the same subnets and settings come from one definition.
                if (attached is null || !NetworkUsers.IsDocker(user) || !DockerOrigin.IsCreatedByDocker(existing))
                    return gap.ToRefusal(overlap.Code);
                return await Protect(id, requested) is { } failure ? failure : await Share(id, existing, user);
            }

            return overlap with
            {
                Text =
                    $"subnet {requested.Subnets[0].Prefix} overlaps network {existing.Name}, which cannot be shared "
                    + $"because it {string.Join(", and ", differences)}. Match its settings, change it with "
                    + "'ipvlanctl network update' (which accepts '-o parent@HOST=LINK'), or use a different subnet."
                    + (
                        DockerOrigin.IsUpdated(existing)
                            ? $" To discard its updates, run 'ipvlanctl network rm {id.Short}'."
                            : ""
                    ),
            };
        }

        if (attached is null)
        {
            return Models.AttachFailures.Current.GetValueOrDefault(id)
                ?? new TemporaryRefusal(
                    RefusalCodes.NotReady,
                    $"this host is still attaching network {existing.Name}. Retry shortly."
                );
        }

        return await Share(id, existing, user);
    }

    /// <summary>
    /// Finds the network that is equivalent to a DHCP definition without subnets. The registry cannot report such a
    /// network, because nothing overlaps.
    /// </summary>
    /// <param name="parent">The link that the definition selects on this host.</param>
    /// <returns>The first match by name, or null if there is none or the requested name is taken.</returns>
    public async Task<(NetworkId Id, NetworkSpec Spec)?> FindByParent(
        NetworkRequest request,
        NetworkSpec requested,
        string parent,
        string user
    )
    {
        var networks = Models.Catalogue.Current.Networks.Select(n => (Id: n.Key, n.Value.Spec)).ToList();
        if (networks.Exists(n => n.Spec.Name == requested.Name))
            return null;
        var candidates = networks
            .Where(n =>
                NetworkEquivalence.IsIdentifiedByParent(n.Spec) && Principal.Current.MayChangeNetwork(n.Spec.Name)
            )
            .OrderBy(n => n.Spec.Name, StringComparer.Ordinal)
            .ToList();
        await Models.WaitUntil(() => candidates.TrueForAll(n => IsAttachFinished(n.Id)), AttachTimeout);
        foreach (var (id, spec) in candidates)
        {
            if (
                Models.View.Current.Networks.GetValueOrDefault(id) is { Parent.Name.Value: { } attached } state
                && (state.Binding is null || !NetworkUsers.IsDocker(user)) // Only one Docker network can be bound.
                && !NetworkEquivalence.FindDifferences(request, requested, spec, (parent, attached)).Any()
            )
            {
                return (id, spec);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether a network had this definition before it was updated. The definition may no longer pass this
    /// host's checks, for example because the parent now has another mode.
    /// </summary>
    public bool IsOriginalOfUpdated(NetworkSpec requested) =>
        FindOverlapping(requested) is { } id
        && GetSpec(id) is { } existing
        && DockerOrigin.HadDefinition(existing, requested)
        && NetworkEquivalence.HasSameSubnets(requested, existing);

    /// <summary>Adds a user to an equivalent network, and returns that network in place of a new one.</summary>
    public async Task<Result<NetworkReply>> Share(NetworkId id, NetworkSpec existing, string user) =>
        await AddUser(id, user) is { } refusal
            ? refusal with
            {
                Text = $"cannot share network {existing.Name}, which has the same definition: {refusal.Text}",
            }
            : new NetworkReply(id, existing.Name);

    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> AddUser(NetworkId id, string user) =>
        RetryOnConflict(id, spec => Update(id, spec, NetworkUsers.Add(user, context.Node.HostName)));

    /// <summary>Adds the protection that the network's own definition now asks for.</summary>
    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> Protect(NetworkId id, NetworkSpec requested) =>
        RetryOnConflict(id, async spec =>
            ProtectionGap.Find(requested.Options, spec) is { } gap ? await Update(id, spec, gap.Change) : null
        );

    /// <summary>Records that a runtime network has taken the place of earlier ones on this host.</summary>
    /// <param name="wasCreator">Whether one of the earlier ones created the network.</param>
    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> ReplaceUsers(NetworkId id, IEnumerable<string> earlier, string user, bool wasCreator) =>
        RetryOnConflict(id, spec =>
            Update(id, spec, NetworkUsers.Replace(spec, earlier, user, wasCreator, context.Node.HostName))
        );

    /// <summary>
    /// Records that a runtime has removed its network. Removes the network from the cluster if a runtime created it and
    /// it has no other users or endpoints.
    /// </summary>
    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> Leave(NetworkId id, string user, bool isCreator) => RetryOnConflict(id, async spec =>
        {
            if (NetworkUsers.IsLast(spec, user, isCreator))
            {
                // Another host may have joined since this host received the catalogue.
                var refusal = await RemoveNetworkCommand.Remove(id, context, spec.Revision);
                if (refusal?.Code != RefusalCodes.NetworkInUse)
                    return refusal;
            }

            var change = NetworkUsers.Remove(spec, user, isCreator, context.Node.HostName);
            return change is null ? null : await Update(id, spec, change);
        });

    public bool IsAttachFinished(NetworkId id) =>
        Models.View.Current.Networks.ContainsKey(id) || Models.AttachFailures.Current.ContainsKey(id);

    private async Task<Refusal?> Update(NetworkId id, NetworkSpec basis, NetworkChange change) =>
        (await context.NetworkUpdates.Handle(new(id.Value, change) { ExpectedRevision = basis.Revision })).Refusal;

    private async Task<Refusal?> RetryOnConflict(NetworkId id, Func<NetworkSpec, Task<Refusal?>> change)
    {
        for (var attempt = 1; GetSpec(id) is { } spec; attempt++)
        {
            var refusal = await change(spec);
            if (
                refusal?.Code != RefusalCodes.NetworkDiffers
                || attempt == MaxAttempts
                || !await Models.WaitUntil(() => GetSpec(id)?.Revision != spec.Revision, CatalogueTimeout)
            )
            {
                return refusal;
            }
        }

        return new(RefusalCodes.NetworkUnknown, $"network {id.Short} has been removed.");
    }

    private NetworkSpec? GetSpec(NetworkId id) => Models.GetNewestSpec(id);

    private NetworkId? FindOverlapping(NetworkSpec requested)
    {
        foreach (var id in Models.Catalogue.Current.Networks.Keys.Concat(Models.View.Current.Networks.Keys))
        {
            if (GetSpec(id)?.Subnets.Any(s => requested.Subnets.Any(r => r.Prefix.Overlaps(s.Prefix))) == true)
                return id;
        }

        return null;
    }
}
