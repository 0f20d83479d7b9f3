using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>
/// Binds and unbinds Docker networks, also during a registry outage. A removal that the registry cannot record stays in
/// this host's journal. Until it is recorded, an equivalent Docker network can take the place of the removed one.
/// </summary>
internal sealed class RuntimeBindings(CommandContext context)
{
    /// <summary>Keeps a network from being bound again while the registry may be removing it.</summary>
    private readonly KeyedLock<NetworkId> _changes = new();

    private ReadModels Models => context.Models;

    /// <summary>Returns the networks whose Docker network is gone, although the registry has not recorded it.</summary>
    public IEnumerable<HostNetworkState> GetRemoved() =>
        Models.View.Current.Networks.Values.Where(n => n.Binding is { IsRemoved: true });

    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> Bind(Bind bind) =>
        _changes.Run(bind.Network, async () => (await context.AskNetwork(bind)).Refusal);

    /// <summary>Ends a binding, or defers that if another host is needed and unavailable.</summary>
    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> Unbind(NetworkId id, string key) => _changes.Run(id, async () =>
        {
            if (Find(id) is not { Binding: { } binding, Spec: { } spec } || binding.Key != key)
                return null;
            if (!Models.Registration.Current.IsUnanswered || !NeedsRegistry(spec, binding))
            {
                var refusal = await End(id, binding);
                if (!IsOutage(refusal))
                    return refusal;
            }

            context.Log.Warning(
                "deferring the removal of network {Network} until the cluster can record it",
                spec.Name
            );
            return (await context.AskNetwork(new Unbind(id) { IsDeferred = true })).Refusal;
        });

    /// <summary>Has the registry record a deferred removal, a replacement, or the use of a unified network.</summary>
    /// <returns>The refusal, or null on success.</returns>
    public Task<Refusal?> Synchronize(NetworkId id) => _changes.Run(id, async () => Find(id)?.Binding switch
            {
                { IsRemoved: true } removed => await End(id, removed),
                { IsPending: true } successor => await RecordReplacement(id, successor)
                    ?? (await context.AskNetwork(new BindingRecorded(id))).Refusal,
                { IsMaker: true } creator when Models.Catalogue.Current.IsUnified(id) => await RecordUse(id, creator)
                    ?? (await context.AskNetwork(new BindingRecorded(id))).Refusal,
                _ => null,
            });

    /// <summary>
    /// Turns one of a unified network's creators into a user, so that only the last one removes it. A network that was
    /// also created without Docker is never removed.
    /// </summary>
    private Task<Refusal?> RecordUse(NetworkId id, RuntimeBinding creator) =>
        context.SharedNetworks.ReplaceUsers(
            id,
            [],
            NetworkUsers.ForDocker(creator.Key),
            Models.Catalogue.Current.Networks.GetValueOrDefault(id) is { } entry
                && DockerOrigin.IsCreatedByDocker(entry.Spec)
        );

    private static bool IsOutage(Refusal? refusal) =>
        refusal?.Code
            is RefusalCodes.RegistryUnreachable
                or RefusalCodes.HostUnreachable
                or RefusalCodes.NotReady
                or RefusalCodes.OutcomeUnknown;

    private static bool NeedsRegistry(NetworkSpec spec, RuntimeBinding binding) =>
        binding.IsMaker || binding.IsPending || NetworkUsers.Contains(spec, NetworkUsers.ForDocker(binding.Key));

    private async Task<Refusal?> End(NetworkId id, RuntimeBinding binding)
    {
        // A cluster refuses every update while a host lacks that capability, so a retry would not help.
        var refusal = binding.Replaced.IsEmpty ? null : await RecordReplacement(id, binding);
        if (refusal is null or { Code: RefusalCodes.ConfigurationInvalid })
        {
            var isCreator = binding.IsMaker && (binding.Replaced.IsEmpty || refusal is not null);
            refusal = await context.SharedNetworks.Leave(id, NetworkUsers.ForDocker(binding.Key), isCreator);
        }

        if (refusal is { Code: not RefusalCodes.ConfigurationInvalid })
            return refusal;
        if (Find(id) is not null)
            await context.AskNetwork(new Unbind(id));
        return null;
    }

    private Task<Refusal?> RecordReplacement(NetworkId id, RuntimeBinding binding) =>
        context.SharedNetworks.ReplaceUsers(
            id,
            binding.Replaced.Select(NetworkUsers.ForDocker),
            NetworkUsers.ForDocker(binding.Key),
            binding.IsMaker
        );

    private HostNetworkState? Find(NetworkId id) => Models.View.Current.Networks.GetValueOrDefault(id);
}
