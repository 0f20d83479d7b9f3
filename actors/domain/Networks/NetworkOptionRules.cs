using System.Collections.Immutable;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Domain.Networks;

/// <summary>Validates network options individually and in combination.</summary>
internal static class NetworkOptionRules
{
    public static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options, ParentChoice parents) =>
        [
            .. options.Select(o => CheckOne(o.Key, o.Value, options)).OfType<Refusal>(),
            .. CheckParentIn(options, parents),
            .. CheckHostAccess(options, parents),
        ];

    private static Refusal? CheckOne(string name, string value, ImmutableSortedDictionary<string, string> options)
    {
        if (NetworkOptions.Named(name) is not { } option)
        {
            return new(
                RefusalCodes.OptionUnknown,
                $"'{name}' is not an option of ipvlan networks; there are "
                    + $"{string.Join(", ", NetworkOptions.All.Select(o => o.Key))}."
            );
        }

        return option.OtherNames.Contains(name) && options.ContainsKey(option.Key)
            ? Exclude($"{name}={value}", $"{option.Key} is the same option")
            : option.Check(name, value);
    }

    private static IEnumerable<Refusal> CheckParentIn(
        ImmutableSortedDictionary<string, string> options,
        ParentChoice parents
    )
    {
        if (!parents.InContainer)
            yield break;
        if (parents.IsNone)
        {
            yield return new(
                RefusalCodes.ParentMissing,
                "parent_in=container needs a parent: say parent=LINK, as the containers call it, or "
                    + $"parent={ParentChoice.Auto} for that of their default route."
            );
        }

        if (NetworkOptions.Originate.Given(options) is { } originate)
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"originate={originate} is not valid: with parent_in=container no routes are advertised to other "
                    + "hosts, since none knows where a link inside a container leads; leave originate out."
            );
        }
    }

    private static IEnumerable<Refusal> CheckHostAccess(
        ImmutableSortedDictionary<string, string> options,
        ParentChoice parents
    )
    {
        if (!NetworkOptions.HostAccess.IsOn(options))
            yield break;
        var access = $"host_access={NetworkOptions.HostAccess.Given(options)}";
        if (NetworkOptions.Flag.In(options) == "private")
            yield return Exclude(access, "with ipvlan_flag=private no endpoint reaches another, not even the host's");
        if (parents.InContainer)
            yield return Exclude(access, "with parent_in=container the parent is no link of the host");
    }

    private static Refusal Exclude(string option, string why) =>
        new(RefusalCodes.OptionInvalid, $"{option} is not valid: {why}; leave one of the two out.");
}
