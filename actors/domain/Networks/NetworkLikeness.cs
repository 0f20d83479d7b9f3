using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Domain.Networks;

/// <summary>The configuration that a caller expects a network to have.</summary>
/// <param name="Like">The expected settings. Unspecified settings match any value.</param>
/// <param name="Make">Whether to create the network with these settings if it does not exist.</param>
public sealed record ExpectedNetwork(NetworkRequest Like, bool Make);

/// <summary>Compares an existing network with a caller's expected configuration.</summary>
public static class NetworkLikeness
{
    /// <summary>Limits the existing subnets listed in a message, because each mismatch repeats the list.</summary>
    private const int MostNamed = 10;

    /// <param name="host">The calling host's name, since the parent can differ per host.</param>
    /// <returns>The mismatches or the request's validation errors. Empty if the network matches.</returns>
    public static ImmutableArray<Refusal> Differences(NetworkRequest like, NetworkSpec spec, string host)
    {
        var (wish, refusals) = NetworkSpecReader.Read(like);
        if (wish is null)
            return refusals;
        return
        [
            .. Words(like, wish, spec, host)
                .Select(words => new Refusal(
                    RefusalCodes.NetworkDiffers,
                    $"network {spec.Name} {words}. Match its settings, use a different name, or remove it with "
                        + $"'ipvlanctl network rm {spec.Name}' so that it can be re-created."
                )),
        ];
    }

    private static IEnumerable<string> Words(NetworkRequest like, NetworkSpec wish, NetworkSpec spec, string host)
    {
        var (parent, there) = (wish.Parents.For(host), spec.Parents.For(host));
        if (parent is not ("" or ParentChoice.Auto) && parent != there)
        {
            yield return $"has {(spec.IsIsolated ? "no parent" : $"parent {there}")} on host {host}, but {parent} was "
                + $"requested (for a per-host parent, create the network with '-o parent@{host}={parent}')";
        }

        foreach (var option in NetworkOptions.All.Where(o => o.MustAgree && !IsParent(o)))
        {
            // Specifying a parent implies parent_in=host unless parent_in is also set.
            var isSaid =
                option.Given(like.Options) is not null
                || (option == NetworkOptions.ParentIn && NetworkOptions.Parent.Given(like.Options) is not null);
            if (isSaid && option.In(like.Options) != option.In(spec.Options))
                yield return $"has {option.Shown(spec.Options)}, not {option.Shown(like.Options)}";
        }

        if (like.Internal && !spec.Internal)
            yield return "is not internal";
        foreach (var subnet in wish.Subnets)
        {
            if (spec.Subnets.FirstOrDefault(s => s.Prefix == subnet.Prefix) is not { } same)
            {
                yield return $"has {Named(spec.Subnets)}, but not the subnet {subnet.Prefix}";
            }
            else if (
                subnet.Gateway != same.Gateway
                && like.Gateways.Any(g => Ip.TryParse(g, out var ip) && ip == subnet.Gateway)
            )
            {
                yield return $"has {(same.Gateway is { } gateway ? $"the gateway {gateway}" : "no gateway")} in "
                    + $"{subnet.Prefix}, not {subnet.Gateway}";
            }
        }
    }

    private static string Named(ImmutableArray<SubnetSpec> subnets) =>
        string.Join(", ", subnets.Take(MostNamed).Select(s => s.Prefix))
        + (subnets.Length > MostNamed ? " and more" : "");

    /// <summary>Parent options are compared separately, by the link they select on the host.</summary>
    private static bool IsParent(NetworkOption option) =>
        option == NetworkOptions.Parent || option == NetworkOptions.ParentAt;
}
