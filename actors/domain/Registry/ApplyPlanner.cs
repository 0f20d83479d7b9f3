using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Registry;

/// <summary>
/// Computes the steps from the existing networks to the desired ones. It runs each step against a copy of the
/// registry's state, so the registry's own rules also find conflicts among the desired networks.
/// </summary>
public sealed class ApplyPlanner
{
    private const string FromPool = "from a default pool";

    private readonly List<ApplyStep> _steps = [];
    private readonly List<Refusal> _errors = [];
    private readonly List<string> _warnings = [];
    private readonly DesiredNetworks _desired;
    private readonly DefaultPools _pools;
    private RegistryState _state;

    private ApplyPlanner(DesiredNetworks desired, RegistryState state, DefaultPools pools) =>
        (_desired, _state, _pools) = (desired, state, pools);

    /// <param name="createId">Generates the ID of a new network.</param>
    public static ApplyPlan Plan(
        DesiredNetworks desired,
        IEnumerable<KeyValuePair<NetworkId, NetworkSpec>> existing,
        DefaultPools pools,
        Func<NetworkId> createId
    )
    {
        var state = existing.Aggregate(RegistryDecider.Initial, (all, network) => all.With(network.Key, network.Value));
        return new ApplyPlanner(desired, state, pools).Plan(createId);
    }

    private ApplyPlan Plan(Func<NetworkId> createId)
    {
        CheckRequest();

        // Removals come first, so that a new network can take over a subnet or a parent.
        var kept = _desired.Prune ? PlanRemovals() : 0;
        var byExistence = _desired.Definitions.DistinctBy(d => d.Name).ToLookup(d => Find(d.Name) is not null);
        foreach (var definition in byExistence[true])
            PlanUpdate(Find(definition.Name)!.Value, definition);

        // Default subnets come last, so that they cannot take a subnet that another definition names.
        foreach (var definition in byExistence[false].OrderBy(d => DescribeDefaultSubnets(d).Count()))
            PlanCreation(createId(), definition);
        foreach (var name in _desired.External.Distinct())
        {
            if (Find(name) is { } id)
                _steps.Add(new(ApplyAction.None, id, _state.Networks[id]));
            else
                Refuse(name, RefusalCodes.NetworkUnknown, "it is external, but does not exist. Create it first.");
        }

        return new([.. _steps.OrderBy(s => s.Action)], kept, [.. _errors]) { Warnings = [.. _warnings] };
    }

    private bool HasProject => _desired.Project != DesiredNetworks.DefaultProject;

    private NetworkId? Find(string name) => _state.FindByName(name);

    private void CheckRequest()
    {
        if (DesiredNetworks.CheckProject(_desired.Project) is { } invalid)
            _errors.Add(invalid);
        if (_desired.Prune && !_desired.Names.Any())
        {
            _errors.Add(
                new(
                    RefusalCodes.RequestInvalid,
                    "cannot prune with an empty list of networks, which usually results from a truncated file. Remove "
                        + "a project's last networks with 'ipvlanctl network rm'."
                )
            );
        }

        // An export has no project of its own, so it may restore the labels of any project.
        foreach (var definition in _desired.Definitions.Where(_ => HasProject))
        {
            if (GetProject(definition.Labels) is { } other && other != _desired.Project)
            {
                Refuse(
                    definition.Name,
                    RefusalCodes.RequestInvalid,
                    $"its label {DesiredNetworks.ProjectLabel} names project {other}, but the file's project is "
                        + $"{_desired.Project}. Remove the label, or set 'name: {other}'."
                );
            }
        }

        foreach (var (name, _) in _desired.Names.CountBy(name => name).Where(count => count.Value > 1))
            Refuse(name, RefusalCodes.NetworkExists, "it is listed more than once. Remove or rename the duplicates.");
    }

    /// <returns>The number of unlisted networks that do not belong to the project.</returns>
    private int PlanRemovals()
    {
        var listed = _desired.Names.ToHashSet(StringComparer.Ordinal);
        var byOwnership = _state
            .Networks.Where(n => !listed.Contains(n.Value.Name))
            .OrderBy(n => n.Value.Name, StringComparer.Ordinal)
            .ToLookup(n => HasProject && GetProject(n.Value.Labels) == _desired.Project);
        foreach (var (id, spec) in byOwnership[true])
        {
            _steps.Add(new(ApplyAction.Remove, id, spec));
            _state = _state.Without(id);
        }

        return byOwnership[false].Count();
    }

    private void PlanUpdate(NetworkId id, NetworkRequest definition)
    {
        var current = _state.Networks[id];
        var owner = GetProject(current.Labels);
        if (owner is not null && owner != _desired.Project && GetProject(definition.Labels) is null)
        {
            Refuse(
                definition.Name,
                RefusalCodes.NetworkExists,
                _desired.Project == DesiredNetworks.DefaultProject
                    ? $"it belongs to project {owner}. Rename it, mark it as external, or add 'name: {owner}'."
                    : $"it belongs to project {owner}, not {_desired.Project}. Rename it, mark it as external, or take "
                        + $"it over with the label {DesiredNetworks.ProjectLabel}={_desired.Project}."
            );
            return;
        }

        _warnings.AddRange(
            from option in Protection.FindOmitted(current.Options, definition.Options)
            select $"network {current.Name}: it keeps {option.Format(current.Options)}, which its definition omits. "
                + $"To remove that, specify {option.Key}={option.Default}."
        );
        definition = WithRuntimeLabels(owner is null ? definition : WithProject(definition), current);
        var (next, invalid) = NetworkEditor.Apply(current, NetworkChange.ReplaceWith(definition));
        if (next is null)
        {
            Refuse(definition.Name, invalid);
        }
        else if (SpecChange.Between(current, next) is not { IsEmpty: false } changes)
        {
            _steps.Add(new(ApplyAction.None, id, current));
        }
        else if (Reserve(id, next, _state.Without(id)))
        {
            _steps.Add(new(ApplyAction.Update, id, next) { Definition = definition, Changes = changes });
        }
    }

    private void PlanCreation(NetworkId id, NetworkRequest definition)
    {
        definition = HasProject ? WithProject(definition) : definition;
        // An IPv6-only network may leave the choice of its subnet to the host, so validate it as if it had IPv4.
        var needsOnlyDefaultV6 = definition is { Ipv6: true, Subnets.IsEmpty: true };
        var (spec, invalid) = NetworkSpecReader.Read(needsOnlyDefaultV6 ? definition with { Ipv4 = true } : definition);
        if (spec is null)
        {
            Refuse(definition.Name, invalid);
            return;
        }

        spec = NatDefinition.WithDefaults(spec) with
        {
            WantsDefaultSubnet = spec.WantsDefaultSubnet && definition.Ipv4,
        };
        if (!Reserve(id, spec, _state))
            return;
        var blank = spec with { Subnets = [], Options = spec.Options.Clear(), Labels = spec.Labels.Clear() };
        ImmutableArray<SpecChange> settings =
        [
            .. DescribeDefaultSubnets(definition),
            .. SpecChange
                .Between(blank, spec)
                .Where(change => change.After is not null)
                .Select(change => change with { Before = null }),
            .. spec.Internal ? [new("internal", null, "true", default)] : Array.Empty<SpecChange>(),
        ];
        _steps.Add(
            new(ApplyAction.Create, id, spec)
            {
                Definition = definition,
                Changes = [.. settings.Select(change => change with { Effect = ChangeEffect.Immediate })],
            }
        );
    }

    /// <summary>Adds a network to the simulated registry, or adds the registry's refusal to the errors.</summary>
    private bool Reserve(NetworkId id, NetworkSpec spec, RegistryState others)
    {
        var decision = RegistryDecider.Decide(new ReserveNetwork(default, id, spec, []) { Pools = _pools }, others);
        if (decision is Decision<RegistryEvent>.Accepted accepted)
        {
            _state = accepted.Events.Aggregate(others, RegistryDecider.Evolve);
            return true;
        }

        Refuse(spec.Name, [((Decision<RegistryEvent>.Refused)decision).Reason]);
        return false;
    }

    private static IEnumerable<SpecChange> DescribeDefaultSubnets(NetworkRequest definition)
    {
        var isV6 = definition.Subnets.Select(s => s.Contains(':', StringComparison.Ordinal)).ToList();
        if (definition.Ipv4 && !isV6.Contains(false) && !LanAddressing.IsUsed(definition.Options, IpFamily.V4))
            yield return new("subnet", null, $"IPv4 {FromPool}", ChangeEffect.Immediate);
        if (definition.Ipv6 && !isV6.Contains(true) && !LanAddressing.IsUsed(definition.Options, IpFamily.V6))
            yield return new("subnet", null, $"IPv6 {FromPool}", ChangeEffect.Immediate);
    }

    private static string? GetProject(ImmutableSortedDictionary<string, string> labels) =>
        labels.GetValueOrDefault(DesiredNetworks.ProjectLabel);

    /// <summary>Carries over the labels that container runtimes have set, unless the definition sets them.</summary>
    private static NetworkRequest WithRuntimeLabels(NetworkRequest definition, NetworkSpec current) =>
        definition with
        {
            Labels = definition.Labels.AddRange(
                current
                    .Labels.Where(l => NetworkUsers.IsUsageLabel(l.Key) || l.Key == CniConventions.Label)
                    .Where(l => !definition.Labels.ContainsKey(l.Key))
            ),
        };

    private NetworkRequest WithProject(NetworkRequest definition) =>
        definition with
        {
            Labels = definition.Labels.SetItem(
                DesiredNetworks.ProjectLabel,
                GetProject(definition.Labels) ?? _desired.Project
            ),
        };

    private void Refuse(string name, string code, string text) => Refuse(name, [new(code, text)]);

    private void Refuse(string name, IEnumerable<Refusal> reasons) =>
        _errors.AddRange(reasons.Select(reason => ApplyPlan.ForNetwork(name, reason)));
}
