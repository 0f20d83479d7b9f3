using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Creates the default pod network. Every host tries, so that each can name the cause of a failure.</summary>
internal sealed class PodNetwork(EnrolmentService enrolment, KubernetesApi api, RecordStore store, CniFiles files)
{
    public const string Name = "pods";

    /// <summary>Tells this network from one of the same name that an operator's CNI configuration created.</summary>
    private const string Label = NatDefinition.PodNetworkLabel;

    /// <summary>The next hop of a failed host is dead for some seconds before the host is unreachable.</summary>
    private static readonly TimeSpan MismatchDelay = TimeSpan.FromSeconds(15);

    private long? _mismatchSince;
    private volatile IReadOnlyList<Prefix> _nodeBlocks = [];

    public Job Job =>
        new(HealthCodes.PodNetwork, Run)
        {
            Interval = TimeSpan.FromSeconds(1),
            DescribeFailure = e => HealthCondition.Error(HealthCodes.PodNetwork, e.Message),
        };

    /// <summary>Reads this Node's podCIDRs. They never change, but are assigned some time after its creation.</summary>
    public Job NodeJob =>
        new("the Node's podCIDRs", ReadNodeBlocks)
        {
            Interval = TimeSpan.FromMinutes(1),
            ToleratedFailures = int.MaxValue, // Other jobs report an outage of the API server.
        };

    /// <summary>Whether pods use this network, or null if this host cannot know yet.</summary>
    public bool? IsUsed =>
        files.HasCustom
            ? false
            : Settings.HasPodNetwork
                ?? (
                    Spec?.Labels.ContainsKey(Label) == true ? true
                    : store.Current is { } record && record.Founder + record.Authority != "" ? record.IsAutomatic
                    : null
                );

    /// <summary>A lasting <see cref="ParentMismatch"/>, or null.</summary>
    public HealthCondition? ParentProblem { get; private set; }

    private KubernetesSettings Settings => enrolment.Settings.Kubernetes!;

    private NetworkSpec? Spec =>
        enrolment.Models.FindNetworksByName(Name) is [var id, ..] ? enrolment.Models.GetNewestSpec(id) : null;

    /// <summary>
    /// Returns the settings that an existing network does not follow. The chart's defaults do not concern a network
    /// that an operator created, but a request to protect its traffic does.
    /// </summary>
    public static IEnumerable<string> FindDifferences(KubernetesSettings settings, NetworkSpec spec)
    {
        var isOurs = spec.Labels.ContainsKey(Label);
        var options = settings
            .PodOptions.Except(spec.Options)
            .Where(o =>
                NetworkOptions.Find(o.Key) is not { } option
                || option == NetworkOptions.ParentAt
                || option.GetActiveValue(settings.PodOptions) != option.GetActiveValue(spec.Options)
            )
            .Where(o => o.Key != NetworkOptions.Parent.Key || o.Value != ParentChoice.Auto) // Any parent will do.
            .Where(o => isOurs || o.Key == EncryptionOption.Option.Key || o.Key == PolicyOption.Option.Key);
        return (isOurs ? settings.PodSubnets.Except(spec.Subnets.Select(s => s.Prefix.ToString())) : []).Concat(
            options.Select(o => $"{o.Key}={o.Value}")
        );
    }

    /// <summary>Returns why this host cannot give a pod an address in the network, or null.</summary>
    public async Task<string?> FindProblem()
    {
        var models = enrolment.Models;
        if (Spec is null)
        {
            return models.Reported.Get(HealthCodes.PodNetwork).FirstOrDefault()?.Message
                ?? $"the network {Name} has not been created yet: {enrolment.ClusterProblem}";
        }

        if (ProtectionGap.Find(Settings.PodOptions, Spec) is { } gap)
            return $"{gap.Description} as the chart's values specify.";
        if (FindEncryptionProblem() is { } encryption)
            return encryption;
        var check = await enrolment.Ask(new CheckNetworkCommand(Name, null) { ExpectsContainers = true });
        if (check.Refusal is { } refusal)
            return refusal.Text;
        var hasBlocks = models.View.Current.Networks.GetValueOrDefault(check.Value.Network)?.Blocks.Count > 0;
        return hasBlocks || enrolment.IsRegistered
            ? null
            : $"this node has no address block, and cannot get one: {enrolment.ClusterProblem}";
    }

    /// <summary>Also applies to a network of this name that the operator's own CNI configuration uses.</summary>
    public string? FindEncryptionProblem() =>
        Spec?.IsEncrypted == true
        && enrolment.Models.Kernel.Current.Failed.FirstOrDefault(f => f.Op is Domain.Encryption.SetEncryption).Fault
            is { } fault
            ? $"the encryption of network {Name} is not set up on this node: {fault.Text}"
            : null;

    private async Task Run(CancellationToken stop)
    {
        var isActive = IsUsed == true && enrolment is { IsRegistered: true, Models.Hold: null };
        if (isActive && Spec is null)
            await Create(stop);
        else if (isActive && ProtectionGap.Find(Settings.PodOptions, Spec!) is { } gap)
            await Protect(gap, stop);
        enrolment.Node.Writers.CreationFailures.Current = [];
        ParentProblem = FindParentProblem();
        var mismatch = Spec is { HasNat: true } spec ? PodSubnets.FindMismatch(spec, _nodeBlocks) : null;
        var condition = ParentProblem ?? FindWarning() ?? mismatch;
        enrolment.Models.Reported.Set(HealthCodes.PodNetwork, condition is null ? [] : [condition]);
    }

    private async Task Protect(ProtectionGap gap, CancellationToken stop)
    {
        var refusal = (await enrolment.Ask(new UpdateNetworkCommand(Name, gap.Change)).WaitAsync(stop)).Refusal;
        if (refusal is not null && ProtectionGap.Find(Settings.PodOptions, Spec!) is not null)
            throw new InvalidOperationException($"{gap.Description} as the chart's values specify: {refusal.Text}");
    }

    private async Task ReadNodeBlocks(CancellationToken stop)
    {
        if (_nodeBlocks.Count > 0)
            return;
        var path = KubernetesApi.GetNodePath(api.Credentials.ReadIdentity().Name);
        _nodeBlocks = PodSubnets.ReadBlocks(await api.Get(path, stop));
    }

    private HealthCondition? FindParentProblem()
    {
        var (models, clock) = (enrolment.Models, enrolment.Node.Clock);
        var problem = models.FindNetworksByName(Name) is [var id, ..] ? ParentMismatch.Find(id, models) : null;
        _mismatchSince = problem is null ? null : _mismatchSince ?? clock.GetTimestamp();
        return _mismatchSince is { } since && clock.GetElapsedTime(since) >= MismatchDelay ? problem : null;
    }

    private HealthCondition? FindWarning()
    {
        if (Settings.HasPodNetwork is null && IsUsed == false && !files.HasCustom && !files.HasInstalled)
        {
            return HealthCondition.Warning(
                HealthCodes.PodNetwork,
                "this node has no pod network. A cluster from 'cluster init' gets one only with the chart's value "
                    + "podNetwork.enabled=true",
                "Set that value with 'helm upgrade', or set it to false and install another network plugin."
            );
        }

        return Spec is { } spec && string.Join(", ", FindDifferences(Settings, spec)) is { Length: > 0 } differences
            ? HealthCondition.Warning(
                HealthCodes.PodNetwork,
                $"the chart's values apply only when the network {Name} is created, so it lacks {differences}",
                $"Run 'ipvlanctl network update {Name}' with '-o KEY=VALUE' or '--subnet CIDR', or change the values."
            )
            : null;
    }

    private async Task Create(CancellationToken stop)
    {
        var (subnets, origin) = Settings.PodSubnets.IsEmpty
            ? await PodSubnets.Find(api, stop)
            : (Settings.PodSubnets, KubernetesKeys.PodSubnets.Name);
        var request = new NetworkRequest
        {
            Name = Name,
            Subnets = subnets,
            Ipv4 = subnets.Any(s => !s.Contains(':', StringComparison.Ordinal)),
            Options = Settings.PodOptions,
            Labels = ImmutableSortedDictionary<string, string>
                .Empty.Add(Label, "pod-network")
                .Add(ClusterLink.Label, "true"),
        };
        var description = $"the network {Name} with {string.Join(", ", subnets)} from {origin}";
        var refusal = (await enrolment.Ask(new CreateNetworkCommand(request)).WaitAsync(stop)).Refusal;
        if (refusal is null)
            enrolment.Log.Info("created {Network}", description);
        if (refusal is null or { Code: RefusalCodes.NetworkExists })
            return;
        refusal = new(refusal.Code, $"failed to create {description}: {refusal.Text}");
        enrolment.Node.Writers.CreationFailures.Current = enrolment.Models.CreationFailures.SetItem(Name, refusal);
        throw new InvalidOperationException(refusal.Text);
    }
}
