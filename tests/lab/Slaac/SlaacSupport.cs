using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Slaac;

/// <summary>Runs a real router advertisement daemon, and reads the addresses that result.</summary>
internal static class SlaacSupport
{
    public const string Prefix = "fd09:";
    public const string RouterAddress = "fd09::1";

    /// <summary>
    /// Adds <see cref="RouterAddress"/> to a router and starts dnsmasq, which advertises the prefix of every address on
    /// eth0. The hosts ignore the advertisements, so that their kernels stay at the baseline.
    /// </summary>
    public static async Task<IDisposable> StartAdvertising(this Netns router, params LabHost[] hosts)
    {
        foreach (var host in hosts)
            await host.Namespace.SetSysctl("ipv6/conf/eth0/accept_ra", "0");
        await router.SetSysctl("ipv6/conf/all/forwarding", "1");
        await router.Ip($"address replace {RouterAddress}/64 dev eth0 nodad");
        return await router.StartDnsmasq(
            "127.0.0.1",
            "--interface=eth0",
            "--dhcp-range=::,constructor:eth0,ra-only",
            "--ra-param=eth0,4,1800",
            "--leasefile-ro",
            "--quiet-ra"
        );
    }

    /// <summary>Waits until ipvland lists one address of an endpoint in a prefix, and returns it.</summary>
    public static async Task<string> WaitForAddress(this LabHost host, string endpoint, string prefix = Prefix)
    {
        var address = "";
        await Eventually.Holds(
            async () => address = Assert.Single(await host.GetAddresses(endpoint, prefix)),
            30,
            host
        );
        return address;
    }

    public static async Task<string[]> GetAddresses(this LabHost host, string endpoint, string prefix) =>
        [
            .. (await host.Ctl.Endpoint(endpoint))
                .Addresses.Where(a => a.StartsWith(prefix, StringComparison.Ordinal))
                .Select(a => a.Split('/')[0]),
        ];

    /// <summary>Runs a code block of the manual's SLAAC page on a host, and returns its output.</summary>
    /// <param name="setup">Shell commands to run first.</param>
    public static Task<string> TypeManual(this LabHost host, string text, string setup = "") =>
        Manual.Type(host, "slaac.md", text, setup);
}
