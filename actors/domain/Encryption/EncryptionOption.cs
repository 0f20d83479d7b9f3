using IpvlanActors.Domain.Macvlan;

namespace IpvlanActors.Domain.Encryption;

/// <summary>Declares and validates the <c>encrypted</c> option.</summary>
public static class EncryptionOption
{
    /// <summary>The headers of WireGuard over IPv6.</summary>
    private const int Overhead = 80;

    /// <summary>WireGuard pads each packet to a multiple of this.</summary>
    private const int Padding = 16;

    public static NetworkOption Option { get; } =
        new("encrypted", "Whether traffic between containers on different hosts is encrypted with WireGuard")
        {
            Effect = ChangeEffect.Immediate,
            Values = ["on", "off"],
            Synonyms = [("true", "on"), ("yes", "on"), ("false", "off"), ("no", "off")],
            Default = "off",
        };

    /// <summary>Returns the largest MTU that needs no fragments, or else the smallest that allows IPv6.</summary>
    public static int GetMtu(int parentMtu) =>
        Math.Max((parentMtu - Overhead) / Padding * Padding, Math.Min(parentMtu, NetworkSpecReader.MinIpv6Mtu));

    internal static IEnumerable<Refusal> Check(NetworkRequest request, ParentChoice parents)
    {
        var options = request.Options;
        if (!Option.IsEnabled(options))
            yield break;
        if ((request.Internal && !NetworkOptions.Nat.IsEnabled(options)) || parents.IsNone)
            yield return Refuse("an isolated network has no traffic between hosts. Remove the option, or add a parent");
        else if (parents.InContainer)
            yield return Refuse("with parent_in=container, traffic bypasses the host. Remove one of the two options");
        if (MacvlanOptions.IsUsed(options))
            yield return Refuse("it requires a routed network, which link=macvlan cannot be. Remove one of the two");
        else if (NetworkOptions.Mode.GetValue(options) == "l2")
            yield return Refuse("it requires a routed network. Add '-o ipvlan_mode=l3' or '-o nat=on'");
        else if (NetworkOptions.Flag.GetValue(options) == "vepa" && !NetworkOptions.Nat.IsEnabled(options))
            yield return Refuse("ipvlan_flag=vepa sends local traffic to the switch. Remove it, or add '-o nat=on'");
    }

    private static Refusal Refuse(string reason) =>
        new(RefusalCodes.OptionInvalid, $"invalid option encrypted=on: {reason}.");
}
