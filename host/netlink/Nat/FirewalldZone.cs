using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Gives the gateway links a zone in firewalld, and a policy that forwards to them, as Docker does for its bridges.
/// firewalld loads new ones only by a reload, so both are permanent and remain after the last network.
/// </summary>
internal sealed class FirewalldZone(NetlinkConnection connection)
{
    private const string Zone = "ipvland";
    private const string Policy = "ipvland-forward";

    private const string ZoneDefinition = $"""
        <zone target="ACCEPT"><interface name="{PrivateLink.GatewayPrefix}+"/></zone>
        """;

    private const string PolicyDefinition = $"""
        <policy target="ACCEPT"><ingress-zone name="ANY"/><egress-zone name="{Zone}"/></policy>
        """;

    /// <summary>The handle that firewalld's table had at the last check, because firewall-cmd starts slowly.</summary>
    private static long? _checked;

    public bool NeedsCheck => GetHandle() is { } handle && handle != _checked;

    /// <summary>Does nothing if firewall-cmd is missing or cannot connect, as in a container.</summary>
    public KernelFault? Add()
    {
        if (!NeedsCheck)
            return null;
        var (policies, unreachable) = Run("--get-policies");
        var isMissing = unreachable is null && policies.Length > 0 && !policies.Split(' ', '\n').Contains(Policy);
        var fault = isMissing
            ? Define("zone", Zone, ZoneDefinition)
                ?? Define("policy", Policy, PolicyDefinition)
                ?? Run("--reload").Fault
            : null;
        _checked = fault is null ? GetHandle() : null;
        return fault;
    }

    /// <summary>Keeps a definition that exists.</summary>
    private KernelFault? Define(string kind, string name, string definition)
    {
        var folder = Directory.CreateTempSubdirectory("ipvland-");
        var file = Path.Combine(folder.FullName, $"{name}.xml"); // firewall-cmd requires this suffix.
        try
        {
            File.WriteAllText(file, definition);
            var fault = Run("--permanent", $"--new-{kind}-from-file={file}", $"--name={name}").Fault;
            return fault?.Text.Contains("NAME_CONFLICT", StringComparison.Ordinal) == true ? null : fault;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private (string Output, KernelFault? Fault) Run(params string[] arguments) =>
        SystemProgram.Find("firewall-cmd") is { } program
            ? connection.RunInHost(() =>
                SystemProgram.Run(program, $"firewall-cmd {string.Join(' ', arguments)}", arguments)
            )
            : ("", null);

    private long? GetHandle()
    {
        try
        {
            return connection.UseNetfilter(null, socket =>
                new NftReader(socket, NfTables.NFPROTO_INET, "firewalld").GetTable()?.Handle
            );
        }
        catch (NetlinkException)
        {
            return null; // The kernel lacks nftables.
        }
    }
}
