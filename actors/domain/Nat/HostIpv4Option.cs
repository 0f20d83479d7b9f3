namespace IpvlanActors.Domain.Nat;

/// <summary>
/// Declares Docker's option for the source address of outgoing connections. A network spans hosts, so the option takes
/// a list, of which each host uses the first address that it has.
/// </summary>
public static class HostIpv4Option
{
    public const string Key = "com.docker.network.host_ipv4";

    public static NetworkOption Option { get; } =
        new(Key, "Source address of outgoing IPv4 connections with NAT. For several hosts, list one address of each")
        {
            Effect = ChangeEffect.Immediate,
            Placeholder = "ADDRESS",
            DefaultText = "that of the outgoing interface",
            ValidateText = (_, value) => Split(value).Select(CheckSyntax).FirstOrDefault(r => r is not null),
        };

    public static IEnumerable<Ip> GetAll(NetworkSpec spec) =>
        Split(Option.GetValue(spec.Options)).Select(Parse).OfType<Ip>();

    /// <returns>The address that this host uses, or null if it has none of them.</returns>
    public static Ip? Select(NetworkSpec spec, ObservedKernel kernel) =>
        GetAll(spec)
            .Where(address => kernel.Addresses.Any(a => a.Address.Address == address))
            .Cast<Ip?>()
            .FirstOrDefault();

    internal static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options)
    {
        if (Option.GetValue(options).Length > 0 && !NetworkOptions.Nat.IsEnabled(options))
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Option.Format(options)}: it requires nat=on. Set that, or remove {Key}."
            );
        }
    }

    private static Refusal? CheckSyntax(string text) =>
        Parse(text) is not null
            ? null
            : new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Key}: '{text}' is not valid. Use an IPv4 address of a host, such as 192.0.2.25."
            );

    private static string[] Split(string value) =>
        value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static Ip? Parse(string text) =>
        Ip.TryParse(text, out var address) && address is { IsV4: true, IsLoopback: false, IsUnspecified: false }
            ? address
            : null;
}
