namespace IpvlanActors.Domain.Registry;

/// <summary>The unvalidated networks that one project wants to exist.</summary>
/// <param name="Definitions">The networks to create or update.</param>
public sealed record DesiredNetworks(ImmutableArray<NetworkRequest> Definitions)
{
    /// <summary>The label in which a network records the project that created it.</summary>
    public const string ProjectLabel = "ipvland.project";

    /// <summary>The project of files without a name. They are unrelated, so it owns no networks.</summary>
    public const string DefaultProject = "default";

    /// <summary>The maximum number of definitions and external networks together.</summary>
    public const int MaxNetworks = 1000;

    /// <summary>The names of networks that must exist, and that are neither changed nor removed.</summary>
    public ImmutableArray<string> External { get; init; } = [];

    public string Project { get; init; } = DefaultProject;

    /// <summary>Whether to remove the project's networks that are not listed.</summary>
    public bool Prune { get; init; }

    public IEnumerable<string> Names => Definitions.Select(d => d.Name).Concat(External);

    /// <summary>Returns an error if the text is not the name of a project, or null.</summary>
    public static Refusal? CheckProject(string name) =>
        name.Length is > 0 and <= InputLimits.MaxNetworkNameLength
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-')
            ? null
            : new(
                RefusalCodes.NameInvalid,
                $"invalid project name '{name}'. Use 1 to {InputLimits.MaxNetworkNameLength} letters, digits, '_', '.' "
                    + "or '-'."
            );

    /// <summary>Returns an error if the request is too large to validate, or null otherwise.</summary>
    public Refusal? CheckLimits()
    {
        var count = Definitions.Length + External.Length;
        if (count > MaxNetworks)
        {
            return new(
                RefusalCodes.RequestInvalid,
                $"too many networks: {count} (maximum {MaxNetworks}). Split them into several projects."
            );
        }

        return Names.Append(Project).FirstOrDefault(name => name.Length > InputLimits.MaxTextLength) is { } text
            ? new(
                RefusalCodes.NameInvalid,
                $"a name is too long: {text.Length} characters (maximum {InputLimits.MaxNetworkNameLength})."
            )
            : null;
    }
}

public enum ApplyAction
{
    Remove,
    Update,
    Create,

    /// <summary>The network already matches its definition, or is external.</summary>
    None,
}

/// <summary>The action that one network needs.</summary>
/// <param name="Spec">
/// The network after the action, or before it for a removal. It lacks the default subnets of a new network.
/// </param>
public sealed record ApplyStep(ApplyAction Action, NetworkId Network, NetworkSpec Spec)
{
    /// <summary>The definition to create or update the network with, or null for other actions.</summary>
    public NetworkRequest? Definition { get; init; }

    public ImmutableArray<SpecChange> Changes { get; init; } = [];
}

/// <param name="Steps">The steps in execution order. Networks with errors have none.</param>
/// <param name="Kept">The number of unlisted networks that pruning keeps because the project does not own them.</param>
public sealed record ApplyPlan(ImmutableArray<ApplyStep> Steps, int Kept, ImmutableArray<Refusal> Errors)
{
    /// <summary>Problems that do not prevent the plan, such as a parent for an unknown host.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>The hosts that have not confirmed the networks' definitions.</summary>
    public ImmutableArray<Listings.PendingHost> PendingHosts { get; init; } = [];

    /// <summary>Prefixes an error with its network's name, from which ipvlanctl finds the line in the file.</summary>
    public static Refusal ForNetwork(string name, Refusal error) =>
        error with
        {
            Text = $"network {name}: {error.Text}",
        };
}
