namespace IpvlanActors.Domain.Macvlan;

/// <summary>
/// Declares the options that give each container a MAC address of its own. The three modes of macvlan mean the same as
/// the flags of ipvlan, so a macvlan network is an L2 network whose <see cref="NetworkSpec.Flag"/> is its mode.
/// </summary>
public static class MacvlanOptions
{
    public const string Macvlan = "macvlan";

    public static NetworkOption Link { get; } =
        new(
            "link",
            "Type of the container interfaces: ipvlan shares the parent's MAC address, and macvlan gives each "
                + "container its own, in L2 mode only"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["ipvlan", Macvlan],
            Default = "ipvlan",
            DefaultFor = options => Mode!.GetRawValue(options) is null ? "ipvlan" : Macvlan,
            DefaultText = "ipvlan, but macvlan with macvlan_mode",
        };

    public static NetworkOption Mode { get; } =
        new(
            "macvlan_mode",
            "Traffic between macvlan containers on the same parent: bridge delivers it directly, private blocks it, "
                + "and vepa sends it through the external switch"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["bridge", "private", "vepa"],
            Synonyms = [("", "bridge")],
            DefaultFor = options => IsUsed(options) ? "bridge" : "",
            DefaultText = "bridge",
            FormatError = value =>
                value == "passthru"
                    ? "macvlan mode 'passthru' is not supported, because it gives the whole parent to one container"
                    : $"requested macvlan mode '{value}' is not valid, 'bridge' mode is the macvlan driver default",
        };

    public static bool IsUsed(ImmutableSortedDictionary<string, string> options) => Link.GetValue(options) == Macvlan;

    internal static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options)
    {
        if (!IsUsed(options))
        {
            if (Mode.GetRawValue(options) is { } mode && Link.GetValue(options) == "ipvlan")
                yield return Refuse($"macvlan_mode={mode}", "it does not apply to link=ipvlan. Remove one of the two");
            yield break;
        }

        if (NetworkOptions.Nat.IsEnabled(options))
        {
            yield return Refuse("link=macvlan", "it puts containers on the LAN, unlike NAT. Remove one of the two");
        }
        else if (NetworkOptions.Mode.GetValue(options) is not "l2" and var routed)
        {
            yield return Refuse(
                "link=macvlan",
                $"it cannot route, as ipvlan_mode={routed} requires. Remove one of the two"
            );
        }
        else if (NetworkOptions.Flag.GetValue(options) is var flag && flag != Mode.GetValue(options))
        {
            yield return Refuse($"ipvlan_flag={flag}", $"it does not apply to link=macvlan. Use macvlan_mode={flag}");
        }
    }

    private static Refusal Refuse(string option, string reason) =>
        new(RefusalCodes.OptionInvalid, $"invalid option {option}: {reason}.");
}
