using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Tracing;

/// <summary>Explains the verdict of <see cref="NatReach"/> on a trace, and how to open the path.</summary>
public static class IsolationStep
{
    /// <summary>Returns the command that adds a source to a network's <c>nat_allow</c>, and keeps the others.</summary>
    public static string FormatCommand(NetworkSpec network, string source)
    {
        var present = NatAllowOption.Option.GetValue(network.Options).Split(',', StringSplitOptions.TrimEntries);
        var sources = present.Where(s => s.Length > 0).Append(source);
        return $"ipvlanctl network update -o nat_allow={string.Join(',', sources)} {network.Name}";
    }

    /// <param name="to">The target's network, or null for a plain address.</param>
    /// <returns>The verdict, or null if the path does not cross the border of a NAT network towards another.</returns>
    internal static Verdict? Check(TraceEnd source, NetworkSpec from, TraceEnd target, NetworkSpec? to)
    {
        if (to is null)
        {
            // The host's own addresses are left to its input chain.
            return
                NatReach.IsInternal(from)
                && from.FindSubnet(target.Address) is null
                && source.State is not { IsPeerOwnHost: true }
                ? Verdict.Broken(
                    DescribeInternal(from),
                    $"Also connect {source.Name} to a network that is not internal."
                )
                : null;
        }

        if (from.Name == to.Name || !(from.HasNat || to.HasNat))
            return null;
        if (Array.Find([from, to], NatReach.IsInternal) is { } inner)
        {
            return Verdict.Broken(
                DescribeInternal(inner),
                $"Connect {source.Name} and {target.Name} to the same network."
            );
        }
        if (NatReach.Allows(from, to) || (to.HasNat && NatReach.Allows(source.Address, to)))
            return Verdict.Ok($"network {target.Network} is not isolated from network {source.Network}");
        return Verdict.Broken(
            $"network {target.Network} is isolated from network {source.Network}",
            $"Run '{(to.HasNat ? FormatCommand(to, from.Name) : FormatCommand(from, to.Name))}', or connect "
                + $"{source.Name} to network {target.Network}{(to.HasNat ? ", or use a published port" : "")}."
        );
    }

    private static string DescribeInternal(NetworkSpec network) =>
        $"network {network.Name} is internal, so its containers reach only each other";
}
