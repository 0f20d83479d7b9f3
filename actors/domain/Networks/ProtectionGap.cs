using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Policy;
using OptionValues = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// The protection that a container runtime's definition asks for, but that its network lacks. A definition may lag
/// behind other updates of the network, but never silently behind one that opens it or turns off its encryption.
/// </summary>
public sealed class ProtectionGap
{
    private readonly OptionValues _requested;
    private readonly OptionValues _actual;
    private readonly string _network;

    private ProtectionGap(OptionValues requested, string network, OptionValues actual)
    {
        (_requested, _network, _actual) = (requested, network, actual);
        if (PolicyOption.IsStricter(PolicyOption.Option.GetValue(requested), PolicyOption.Option.GetValue(actual)))
            Options = Options.Add(PolicyOption.Option);
        if (EncryptionOption.Option.IsEnabled(requested) && !EncryptionOption.Option.IsEnabled(actual))
            Options = Options.Add(EncryptionOption.Option);
    }

    /// <summary>The options that are weaker in the network.</summary>
    public ImmutableArray<NetworkOption> Options { get; } = [];

    /// <summary>The requested values of <see cref="Options"/>.</summary>
    public OptionValues Missing =>
        Options.ToImmutableSortedDictionary(o => o.Key, o => o.GetValue(_requested), StringComparer.Ordinal);

    /// <summary>The update that closes the gap.</summary>
    public NetworkChange Change =>
        new()
        {
            Add = new() { Name = "", Options = Missing },
        };

    /// <summary>One text per option, such as "has policy=open, not policy=closed".</summary>
    public IEnumerable<string> Differences =>
        Options.Select(o => $"has {o.Format(_actual)}, not {o.Format(_requested)}");

    public string Description => $"network {_network} {string.Join(", and ", Differences)}";

    public string Advice =>
        $"Run 'ipvlanctl network update {string.Join(' ', Options.Select(o => $"-o {o.Format(_requested)}"))} "
        + $"{_network}', or remove {(Options.Length > 1 ? "these options" : "that option")} from the definition.";

    /// <param name="requested">The options of the definition.</param>
    /// <returns>The gap, or null if the network protects its containers at least as well as requested.</returns>
    public static ProtectionGap? Find(OptionValues requested, NetworkSpec network) =>
        Find(requested, network.Name, network.Options);

    /// <inheritdoc cref="Find(OptionValues, NetworkSpec)"/>
    public static ProtectionGap? Find(OptionValues requested, string network, OptionValues actual) =>
        new ProtectionGap(requested, network, actual) is { Options.IsEmpty: false } gap ? gap : null;

    /// <param name="requested">The result of <see cref="Record"/>.</param>
    public static ProtectionGap? Find(ValueList<string> requested, NetworkSpec network) =>
        requested.IsEmpty
            ? null
            : Find(
                requested
                    .Select(text => text.Split('='))
                    .ToImmutableSortedDictionary(o => o[0], o => o[^1], StringComparer.Ordinal),
                network
            );

    /// <summary>Returns the protection that a definition asks for, as <c>KEY=VALUE</c>.</summary>
    public static ValueList<string> Record(OptionValues requested) =>
        [.. new ProtectionGap(requested, "", requested.Clear()).Missing.Select(o => $"{o.Key}={o.Value}")];

    /// <summary>Returns whether closing the gap removes all these differences from the definition.</summary>
    public bool Explains(IEnumerable<string> differences) => !differences.Except(Differences).Any();

    public Refusal ToRefusal(string code) => new(code, $"{Description}. {Advice}");
}
