using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Updates a network: this host computes and checks the next revision, the registry journals it, and this host waits
/// until it has applied it.
/// </summary>
internal sealed class UpdateNetworkHandler(NodeContext node, NetworkServices services, CommandBackend backend)
{
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Each update builds on the previous revision, so concurrent ones would refuse each other.</summary>
    private readonly KeyedLock<NetworkId> _updates = new();

    public async Task<Result<NetworkUpdatedReply>> Handle(UpdateNetworkCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, node.ReadModels);
        return notFound ?? await _updates.Run(id, () => Update(id, command));
    }

    private async Task<Result<NetworkUpdatedReply>> Update(NetworkId id, UpdateNetworkCommand command)
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        if ((catalogue.Networks.GetValueOrDefault(id)?.Spec ?? node.ReadModels.GetSpec(id)) is not { } current)
            return new Refusal(RefusalCodes.NetworkUnknown, $"network {command.Network} has been removed.");
        if (command.ExpectedRevision is { } expected && expected != current.Revision)
        {
            return new Refusal(
                RefusalCodes.NetworkDiffers,
                $"network {current.Name} has revision {current.Revision}, not {expected}. Read it again, then retry."
            );
        }

        var (next, refusals) = NetworkEditor.Apply(current, command.Change);
        if (next is null)
            return new Refused(refusals);
        var reply = new NetworkUpdatedReply(id, current.Name, SpecChange.Between(current, next))
        {
            Revision = current.Revision,
            Warnings =
            [
                .. NetworkHostsHandler.GetWarnings(id, next, node),
                .. WarnAboutOtherHosts(current, next),
                .. WarnAboutDocker(id, current, next),
            ],
        };
        if (reply.Changes.IsEmpty)
            return reply;
        if ((CheckRegistryVersion() ?? await CheckThisHost(id, current, next)) is { } refusal)
            return ExplainNatChange(refusal, current, next);

        var granted = await backend.AskRegistry(
            new UpdateNetworkRequest(node.Now(Principal.Current.Name), id, next, command.IsDryRun)
        );
        if (granted.Refused is { } refused)
            return new Refused([.. refused.Reasons.Select(r => ExplainNatChange(r, current, next))]);
        return command.IsDryRun ? reply : await ApplyHere(granted.Value with { Network = id }, reply);
    }

    /// <summary>Explains a refusal that may concern the mode, if the caller changed it only by switching NAT.</summary>
    private static Refusal ExplainNatChange(Refusal refusal, NetworkSpec current, NetworkSpec next)
    {
        if (current.HasNat == next.HasNat || current.Mode == next.Mode)
            return refusal;
        var note = next.HasNat
            ? "Turning NAT on also changes the mode to l3s."
            : "Turning NAT off also changes the mode, unless you add '-o ipvlan_mode=l3s'.";
        return refusal with
        {
            Text = $"{refusal.Text} {note} NAT can be changed only while the network has no endpoints.",
        };
    }

    private IEnumerable<string> WarnAboutOtherHosts(NetworkSpec current, NetworkSpec next) =>
        node.ReadModels.Catalogue.Current.Hosts.Any(h =>
            h.Key != node.Host && UpdateImpact.ChangesParent(current, next, h.Value.Name)
        )
            ? [$"other hosts check their new parent when they apply it. See 'ipvlanctl network inspect {next.Name}'."]
            : [];

    private IEnumerable<string> WarnAboutDocker(NetworkId id, NetworkSpec current, NetworkSpec next) =>
        current
            .Subnets.Select(s => s.Prefix)
            .Except(next.Subnets.Select(s => s.Prefix))
            .Where(_ => node.View.Current.Networks.GetValueOrDefault(id)?.Binding is not null)
            .Select(subnet =>
                $"a Docker network that lists subnet {subnet} cannot start containers any more. Re-create it."
            );

    private Refusal? CheckRegistryVersion() =>
        node.ReadModels.Catalogue.Current is { Version: > 0, RecordsRemovals: false }
            ? new(
                RefusalCodes.ConfigurationInvalid,
                "cannot update a network: the registry's host runs ipvland 0.9 or older. Upgrade every host."
            )
            : null;

    /// <summary>Checks the parent and subnets, unless an unrelated problem keeps the network unattached.</summary>
    private async Task<Refusal?> CheckThisHost(NetworkId id, NetworkSpec current, NetworkSpec next)
    {
        var view = node.View.Current;
        if (!view.Networks.ContainsKey(id) && !UpdateImpact.ChangesParent(current, next, node.HostName))
            return null;
        var (auto, kernel) = (services.GetAutoParent(next, node.HostName), await services.Netlink.GetLinks());
        var (parent, refusal) = AttachRules.Check(id, next, node.HostName, auto, view, kernel);
        var changesUse =
            (current.Mode, current.Flag) != (next.Mode, next.Flag)
            || UpdateImpact.ChangesParent(current, next, node.HostName);
        return parent is not null && changesUse ? await ParentCheck.Run(services.Netlink, parent, next) : refusal;
    }

    /// <summary>The update stands even if this host cannot apply it, so a failure is only a warning.</summary>
    private async Task<NetworkUpdatedReply> ApplyHere(NetworkGranted granted, NetworkUpdatedReply reply)
    {
        var models = node.ReadModels;
        await models.WaitUntil(() => models.Catalogue.Current.Version >= granted.Version, CatalogueTimeout);
        reply = reply with { Revision = granted.Spec.Revision };
        return await backend.Attach(granted) is { } failure
            ? reply with
            {
                Warnings = reply.Warnings.Add($"the network is not ready on host {node.HostName}: {failure.Text}"),
            }
            : reply;
    }
}
