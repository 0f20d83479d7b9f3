using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Changes a network in place. Replies once the registry has journaled the change and the reachable hosts have applied
/// it. The other hosts follow when they return.
/// </summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
public sealed record UpdateNetworkCommand(string Network, NetworkChange Change)
    : ClientCommand<NetworkUpdatedReply>(CommandQueue.Networks)
{
    /// <summary>Whether to run every check, including those on other hosts, without changing anything.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>The revision that the network must have, or null for any.</summary>
    public long? ExpectedRevision { get; init; }

    protected override Result<string>? GetTargetNetwork(IClusterModels models) => ResolveNetwork(Network, models);

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network))
        ?? NetworkSpecReader.CheckLimits(Change.Definition ?? Change.Add)
        ?? NetworkSpecReader.CheckLimits(new() { Name = Network, Subnets = [.. Change.Removals] });

    public override async Task<Result<NetworkUpdatedReply>> Handle(CommandContext context)
    {
        var result = await context.NetworkUpdates.Handle(this);
        if (Change.RecordsOnlyUse)
            return result; // Podman's plugin sends this, and must work without the registry and the other hosts.
        if (result is { Refused: null, Value: { Changes.IsEmpty: true } unchanged })
        {
            // Only the registry knows whether the network still matches.
            if (await context.CatchUp() is { } outdated)
                return outdated;
            result = await context.NetworkUpdates.Handle(this with { Network = unchanged.Network.Value });
        }

        if (result.Refused is not null || IsDryRun)
            return result;
        var pending = await context.WaitForHosts(ConfigurationPart.Networks, new HashSet<string> { result.Value.Name });
        return result.Value with { PendingHosts = pending };
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.UpdateNetwork,
            request => FromProto(request.UpdateNetwork, ClientCommands.FromProto(request.UpdateNetwork.Add ?? new())),
            ClientReplies.ToProto
        );

    /// <param name="add">The values to add, and the reference to the network as the name.</param>
    private static UpdateNetworkCommand FromProto(Wire.UpdateNetwork update, NetworkRequest add) =>
        new(
            add.Name,
            new()
            {
                Add = add,
                RemoveSubnets = [.. update.RemoveSubnets],
                RemoveRanges = [.. update.RemoveIpRanges],
                RemoveAuxAddresses = [.. update.RemoveAuxAddresses],
                RemoveOptions = [.. update.RemoveOptions],
                RemoveLabels = [.. update.RemoveLabels],
            }
        )
        {
            IsDryRun = update.DryRun,
            ExpectedRevision = update.HasRevision ? update.Revision : null,
        };
}

/// <param name="Changes">The differences. Empty if the network already matched.</param>
public sealed record NetworkUpdatedReply(NetworkId Network, string Name, ImmutableArray<SpecChange> Changes)
{
    /// <summary>The network's revision afterwards.</summary>
    public long Revision { get; init; }

    public ImmutableArray<string> Warnings { get; init; } = [];

    public ImmutableArray<PendingHost> PendingHosts { get; init; } = [];
}

/// <summary>
/// Updates a network: this host computes and checks the next revision, the registry journals it, and this host waits
/// until it has applied it.
/// </summary>
internal sealed class UpdateNetworkHandler(CommandContext context)
{
    /// <summary>Each update builds on the previous revision, so concurrent ones would refuse each other.</summary>
    private readonly KeyedLock<NetworkId> _updates = new();

    public async Task<Result<NetworkUpdatedReply>> Handle(UpdateNetworkCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, context.Models);
        return notFound ?? await _updates.Run(id, () => Update(id, command));
    }

    private async Task<Result<NetworkUpdatedReply>> Update(NetworkId id, UpdateNetworkCommand command)
    {
        if (context.Models.GetNewestSpec(id) is not { } current)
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
        var changes = SpecChange.Between(current, next);
        if (KnownMembers.GetOlderHostRules(context.Models) is { } older)
        {
            if (older.CheckUpdate(id, current, next, HasEndpoints(id)) is { } unsupported)
                return unsupported;
            changes = changes.AddRange(OlderHostRules.GetSpellingChanges(current, next));
        }

        var reply = new NetworkUpdatedReply(id, current.Name, changes) { Revision = current.Revision };
        var docker = new DockerUpdate(
            current,
            next,
            context.Models.View.Current.Networks.GetValueOrDefault(id)?.Binding
        );
        var warnings = ListNetworkHostsCommand
            .GetWarnings(id, next, context.Node)
            .Concat(WarnAboutOtherHosts(current, next))
            .Concat(docker.GetWarnings(id, context.Node.Pools));
        reply = reply with { Warnings = [.. warnings.Select(w => NetworkNames.ReplaceGenerated(w, context.Models))] };
        next = docker.Record(context.Node.Pools, NetworkNames.GetDisplayName(id, current.Name, context.Models));
        if (reply.Changes.IsEmpty)
            return reply;
        if (next.IsEncrypted && !current.IsEncrypted && CheckOwnersAreReachable(id) is { } absent)
            return absent;
        if (await CheckThisHost(id, current, next) is { } refusal)
            return ExplainNatChange(refusal, current, next);

        var granted = await context.AskRegistry(new UpdateNetworkRequest(context.Now(), id, next, command.IsDryRun));
        if (granted.Refused is { } refused)
            return new Refused([.. refused.Reasons.Select(r => ExplainNatChange(r, current, next))]);
        return command.IsDryRun ? reply : await ApplyHere(granted.Value with { Network = id }, reply);
    }

    /// <summary>Explains a refusal that may concern the mode if the caller changed it by turning NAT off.</summary>
    private static Refusal ExplainNatChange(Refusal refusal, NetworkSpec current, NetworkSpec next)
    {
        if (!current.HasNat || next.HasNat || next.Mode != IpvlanMode.L2)
            return refusal;
        return refusal with
        {
            Text = $"{refusal.Text} Turning NAT off selects L2 mode, unless you add '-o ipvlan_mode=l3'.",
        };
    }

    private bool HasEndpoints(NetworkId id)
    {
        var key = context.Models.Catalogue.Current.GetKey(id);
        return context.Models.Directory.Current.All.Any(e => e.Network == key);
    }

    private IEnumerable<string> WarnAboutOtherHosts(NetworkSpec current, NetworkSpec next) =>
        context.Models.Catalogue.Current.Hosts.Any(h =>
            h.Key != context.Node.Host && UpdateImpact.ChangesParent(current, next, h.Value.Name)
        )
            ? [$"other hosts check their new parent when they apply it. See 'ipvlanctl network inspect {next.Name}'."]
            : [];

    private Refusal? CheckOwnersAreReachable(NetworkId id)
    {
        var catalogue = context.Models.Catalogue.Current;
        var absent = (catalogue.Networks.GetValueOrDefault(catalogue.GetKey(id))?.Blocks.Values ?? [])
            .Select(owner => owner.Host)
            .Distinct()
            .Where(context.Models.IsHostStale)
            .Select(catalogue.HostName)
            .ToList();
        return absent.Count == 0
            ? null
            : new(
                RefusalCodes.HostUnreachable,
                $"cannot turn on encryption while {string.Join(", ", absent)} is unreachable, because its containers "
                    + "would keep sending plaintext. Start ipvland there, or run 'ipvlanctl cluster forget HOST'."
            );
    }

    /// <summary>Checks the parent and subnets, unless an unrelated problem keeps the network unattached.</summary>
    private async Task<Refusal?> CheckThisHost(NetworkId id, NetworkSpec current, NetworkSpec next)
    {
        var view = context.Models.View.Current;
        if (UpdateImpact.ChangesOnlyLabels(current, next))
            return null;
        if (!view.Networks.ContainsKey(id) && !UpdateImpact.ChangesParent(current, next, context.Node.HostName))
            return null;
        if (
            next.IsEncrypted
            && !current.IsEncrypted
            && !await context.Kernel.Read(k => k.For<IEncryptionKernel>().HasWireGuard())
        )
        {
            return new(
                RefusalCodes.KernelLacks,
                $"cannot turn on encryption, because the kernel of host {context.Node.HostName} lacks WireGuard. "
                    + "Install the module wireguard on every host, then retry."
            );
        }

        var kernel = await context.Kernel.GetLinks();
        var auto = context.Services.GetAutoParent(next, context.Node.HostName, context.Node.Fabric, kernel);
        var (parent, refusal) = AttachRules.Check(id, next, context.Node.HostName, auto, view, kernel);
        var changesUse =
            (current.HasNat, current.LinkType.SharedMode) != (next.HasNat, next.LinkType.SharedMode)
            || UpdateImpact.ChangesParent(current, next, context.Node.HostName);
        return parent is not null && changesUse ? await ParentCheck.Run(context.Kernel, parent, next) : refusal;
    }

    /// <summary>The update stands even if this host cannot apply it, so a failure is only a warning.</summary>
    private async Task<Result<NetworkUpdatedReply>> ApplyHere(NetworkGranted granted, NetworkUpdatedReply reply)
    {
        var isListed = await context.WaitForCatalogue(granted.Version);
        reply = reply with { Revision = granted.Spec.Revision };
        var failure = (await context.Attach(granted))?.Text ?? (await context.Services.Steps.Sync())?.Text;
        if (!isListed)
        {
            return new Refusal(
                RefusalCodes.NotReady,
                "the registry recorded the update, but this host has not received the registry's state, so it cannot "
                    + $"tell where the update is in force. Check with 'ipvlanctl network inspect {reply.Name}'."
            );
        }

        return failure is not null
            ? reply with
            {
                Warnings = reply.Warnings.Add($"the network is not ready on host {context.Node.HostName}: {failure}"),
            }
            : reply;
    }
}
