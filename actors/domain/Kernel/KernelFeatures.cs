using IpvlanActors.Domain.Macvlan;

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

    public string? VethProblem { get; init; }

    /// <summary>Why the socket for <see cref="IKernel.ProbeAddresses"/> cannot be opened, or null if it can.</summary>
    public string? PacketSocketFailure { get; init; }

    /// <summary>The problems that concern ipvlan networks and their parents.</summary>
    public ImmutableArray<string> Problems =>
        [.. new[] { IpvlanProblem, VlanProblem, DummyProblem }.OfType<string>().Distinct()];

    /// <summary>Returns why no container can get a link in a network with these options, or null.</summary>
    public string? GetLinkProblem(ImmutableSortedDictionary<string, string> options) =>
        NetworkOptions.Nat.IsEnabled(options) ? MacvlanProblem ?? VethProblem
        : MacvlanOptions.IsUsed(options) ? MacvlanProblem
        : IpvlanProblem;

    /// <summary>Returns the problems that affect a host's networks, or that leave it without any usable link.</summary>
    public IEnumerable<string> GetProblems(IEnumerable<(NetworkSpec Spec, ParentLink? Parent)> networks)
    {
        if (this == Complete)
            return [];
        string?[] problems =
        [
            .. IpvlanProblem is null || MacvlanProblem is null ? [] : new[] { IpvlanProblem, MacvlanProblem },
            .. networks.SelectMany(n => new[] { GetLinkProblem(n.Spec.Options), GetParentProblem(n.Parent) }),
        ];
        return problems.OfType<string>().Distinct();
    }

    private string? GetParentProblem(ParentLink? parent) =>
        parent?.Made switch
        {
            ParentKind.Vlan => VlanProblem,
            ParentKind.Dummy => DummyProblem,
            _ => null,
        };
}
