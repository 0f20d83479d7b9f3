using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Networks;

/// <summary>Decides which options a NAT network stores.</summary>
/// <remarks>
/// Hosts of version 1.2 read the same options. They have other defaults for <c>parent</c> and <c>dns</c>, so those are
/// written out. They also distinguish <c>nat=on</c>, <c>full</c> and <c>only</c>, so the spelling is preserved.
/// </remarks>
public static class NatDefinition
{
    /// <summary>The label of the pod network that the daemon creates in Kubernetes.</summary>
    public const string PodNetworkLabel = "ipvland.kubernetes";

    private static readonly ImmutableArray<string> Spellings = ["on", CniConventions.FullNat, CniConventions.OnlyNat];

    /// <summary>Returns <c>on</c>, <c>full</c>, <c>only</c> or <c>off</c>.</summary>
    public static string GetSpelling(ImmutableSortedDictionary<string, string> options) =>
        NetworkOptions.Nat.GetRawValue(options) is CniConventions.FullNat or CniConventions.OnlyNat
            ? options[NetworkOptions.Nat.Key]
            : NetworkOptions.Nat.GetValue(options);

    /// <summary>Returns a new network's definition with the defaults of NAT written out.</summary>
    public static NetworkSpec WithDefaults(NetworkSpec spec) =>
        spec.HasNat ? WithOptions(spec, AddDefaults(spec.Options, IsForPods(spec))) : spec;

    /// <summary>Returns whether a definition must get <c>parent=auto</c> because it has NAT and no parent.</summary>
    internal static bool LacksParent(ImmutableSortedDictionary<string, string> options, ParentChoice parents) =>
        parents.IsNone && NetworkOptions.Nat.IsEnabled(options);

    /// <summary>
    /// Returns the next revision with the stored options that the update has no reason to change. A default applies
    /// only to an option that the network has, so a network from version 1.2 does not gain <c>dns=on</c>.
    /// </summary>
    internal static NetworkSpec CarryOver(NetworkSpec current, NetworkSpec next)
    {
        if (!current.HasNat || !next.HasNat)
            return next;
        var options = next.Options.SetItems(
            AddDefaults(next.Options, IsForPods(next)).Where(o => current.Options.ContainsKey(o.Key))
        );

        // Another spelling would change the links on hosts of 1.2, or open their ports. Only nat=only closes them.
        var closesPorts = IsOnly(options) && !IsOnly(current.Options);
        if (current.LinkType != next.LinkType || closesPorts)
            return WithOptions(next, options);
        string[] keys = [NetworkOptions.Nat.Key, NetworkOptions.Mode.Key, NetworkOptions.Flag.Key];
        return WithOptions(next, options.RemoveRange(keys).SetItems(current.Options.Where(o => keys.Contains(o.Key))));
    }

    /// <summary>Returns the options with which a network may have been stored for this definition.</summary>
    internal static IEnumerable<ImmutableSortedDictionary<string, string>> GetStoredForms(
        ImmutableSortedDictionary<string, string> options
    ) =>
        NetworkOptions.Nat.IsEnabled(options)
            ? from form in new[] { options, AddDefaults(options, true), AddDefaults(options, false) }
            from spelling in Spellings
            select form.SetItem(NetworkOptions.Nat.Key, spelling)
            : [options];

    internal static bool IsOnly(ImmutableSortedDictionary<string, string> options) =>
        GetSpelling(options) == CniConventions.OnlyNat;

    /// <summary>Returns whether the spelling selects L3 mode with the flag vepa on a host of version 1.2.</summary>
    internal static bool ImpliesL3(ImmutableSortedDictionary<string, string> options) =>
        GetSpelling(options) is CniConventions.FullNat or CniConventions.OnlyNat;

    /// <summary>An operator's own CNI configuration for pods is known by the flag that kube-proxy needs.</summary>
    private static bool IsForPods(NetworkSpec spec) =>
        spec.Labels.ContainsKey(PodNetworkLabel) || (CniPlanner.IsAdaptable(spec) && spec.LinkType.IsPrivate);

    private static ImmutableSortedDictionary<string, string> AddDefaults(
        ImmutableSortedDictionary<string, string> options,
        bool isForPods
    )
    {
        if (!options.ContainsKey(NetworkOptions.Parent.Key))
            options = options.Add(NetworkOptions.Parent.Key, ParentChoice.Auto);
        return isForPods || options.ContainsKey(NetworkOptions.Dns.Key)
            ? options
            : options.Add(NetworkOptions.Dns.Key, "on");
    }

    internal static NetworkSpec WithOptions(NetworkSpec spec, ImmutableSortedDictionary<string, string> options) =>
        spec with
        {
            Options = options,
            Mode = NetworkSpecReader.ReadMode(options),
            Flag = NetworkSpecReader.ReadFlag(options),
            Parents = NetworkSpecReader.ReadParents(options),
        };
}
