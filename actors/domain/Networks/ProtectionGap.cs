using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// The protection that a container runtime's definition asks for, but that its network lacks. A definition may lag
/// behind other updates of the network, but never silently behind one that opens it or turns off its encryption.
/// </summary>
public sealed class ProtectionGap
{
    private readonly ImmutableSortedDictionary<string, string> _requested;
    private readonly NetworkSpec _network;

    private ProtectionGap(ImmutableSortedDictionary<string, string> requested, NetworkSpec network)
    {
        (_requested, _network) = (requested, network);
        if (PolicyOption.IsStricter(PolicyOption.Option.GetValue(requested), PolicyOption.GetValue(network)))
            Options = Options.Add(PolicyOption.Option);
        if (EncryptionOption.Option.IsEnabled(requested) && !network.IsEncrypted)
            Options = Options.Add(EncryptionOption.Option);
    }

    /// <summary>The options that are weaker in the network.</summary>
    public ImmutableArray<NetworkOption> Options { get; } = [];

    /// <summary>One text per option, such as "has policy=open, not policy=closed".</summary>
    public IEnumerable<string> Differences =>
        Options.Select(o => $"has {o.Format(_network.Options)}, not {o.Format(_requested)}");

    public string Description => $"network {_network.Name} {string.Join(", and ", Differences)}";

    public string Advice =>
        $"Run 'ipvlanctl network update {string.Join(' ', Options.Select(o => $"-o {o.Format(_requested)}"))} "
        + $"{_network.Name}', or remove {(Options.Length > 1 ? "these options" : "that option")} from the definition.";

    /// <param name="requested">The options of the definition.</param>
    /// <returns>The gap, or null if the network protects its containers at least as well as requested.</returns>
    public static ProtectionGap? Find(ImmutableSortedDictionary<string, string> requested, NetworkSpec network) =>
        new ProtectionGap(requested, network) is { Options.IsEmpty: false } gap ? gap : null;

    /// <summary>Returns whether closing the gap removes all these differences from the definition.</summary>
    public bool Explains(IEnumerable<string> differences) => !differences.Except(Differences).Any();

    public Refusal ToRefusal(string code) => new(code, $"{Description}. {Advice}");
}
