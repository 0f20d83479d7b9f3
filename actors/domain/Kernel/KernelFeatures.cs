namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// The result of probing the kernel. Each type of link has a text that explains why it cannot be created and how to fix
/// that, or null if the kernel supports it.
/// </summary>
public sealed record KernelFeatures(
    string? IpvlanProblem,
    string? MacvlanProblem,
    string? VlanProblem,
    string? DummyProblem
)
{
    /// <summary>The result for a kernel that supports everything.</summary>
    public static KernelFeatures Complete { get; } = new(null, null, null, null);

    /// <summary>Why the socket for <see cref="IKernel.ProbeAddresses"/> cannot be opened, or null if it can.</summary>
    public string? PacketSocketFailure { get; init; }

    /// <summary>The problems that concern ipvlan networks and their parents.</summary>
    public ImmutableArray<string> Problems =>
        [.. new[] { IpvlanProblem, VlanProblem, DummyProblem }.OfType<string>().Distinct()];

    /// <summary>Returns why no container can get a link of this type, or null.</summary>
    public string? GetLinkProblem(LinkType type) => type is LinkType.Macvlan ? MacvlanProblem : IpvlanProblem;

    /// <summary>Returns the problems that concern a host. With only macvlan networks, it needs nothing else.</summary>
    public IEnumerable<string> GetProblems(IEnumerable<NetworkSpec> networks)
    {
        if (this == Complete)
            return [];
        var types = networks.Select(n => n.LinkType).ToHashSet();
        var own = types.Select(GetLinkProblem).OfType<string>().Distinct();
        return types.Count > 0 && types.All(t => t is LinkType.Macvlan) ? own : Problems.Union(own);
    }
}
