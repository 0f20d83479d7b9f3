using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Netlink.Namespaces;
using Xunit;

namespace IpvlanActors.Tests.Unit.Dns;

public sealed class ResolvConfTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("resolv-").FullName;

    private string Root => Path.Combine(_folder, "root");

    [Theory]
    [InlineData("search A.test. b.test", "a.test b.test")]
    [InlineData("search a.test|domain\tb.test", "b.test")]
    [InlineData("# search a.test", "")]
    [InlineData("search a.test|options edns0 ndots:0", "")]
    [InlineData("search a.test|options ndots:0|options ndots:2", "a.test")]
    public void Search_domains_apply_unless_clients_try_the_short_name_first(string lines, string expected) =>
        Assert.Equal(expected, string.Join(' ', Parse(lines).SearchDomains));

    [Theory]
    [InlineData("nameserver 127.0.0.153|nameserver 192.0.2.1|nameserver 192.0.2.2", "192.0.2.1")]
    [InlineData("nameserver fd00::1", "fd00::1")]
    [InlineData("nameserver 127.0.0.153", "198.51.100.1")]
    [InlineData("nameserver 127.0.0.153|nameserver 127.0.0.1", null)]
    [InlineData("nameserver 127.0.0.11", null)]
    [InlineData("nameserver 127.0.0.11|# ExtServers: [127.0.0.153 192.0.2.1]", "192.0.2.1")]
    [InlineData("nameserver 127.0.0.11|# ExtServers: [host(192.0.2.2)]", "192.0.2.2")]
    [InlineData("nameserver 127.0.0.11|# ExtServers: [127.0.0.153]", "198.51.100.1")]
    [InlineData("nameserver|nameserver junk", null)]
    public void Upstream_is_the_containers_first_other_server_or_else_the_hosts(string lines, string? expected) =>
        Assert.Equal(expected, Parse(lines).Upstream?.ToString());

    [Theory]
    [InlineData("/run/file", "inside")]
    [InlineData("../run/file", "inside")]
    [InlineData("../../../run/file", "inside")]
    [InlineData("../../outside", null)]
    [InlineData("FOLDER/outside", null)]
    [InlineData("resolv.conf", null)]
    [InlineData("/run", null)]
    public void Symbolic_link_is_resolved_inside_the_containers_root(string target, string? expected)
    {
        Directory.CreateDirectory(Path.Combine(Root, "etc"));
        Directory.CreateDirectory(Path.Combine(Root, "run"));
        File.WriteAllText(Path.Combine(Root, "run/file"), "inside");
        File.WriteAllText(Path.Combine(_folder, "outside"), "outside");
        File.CreateSymbolicLink(
            Path.Combine(Root, "etc/resolv.conf"),
            target.Replace("FOLDER", _folder, StringComparison.Ordinal)
        );
        Assert.Equal(expected, ContainerFiles.Read(Root, "/etc/resolv.conf"));
    }

    [Fact]
    public void Search_domains_of_the_kubelet_are_left_to_the_cluster() =>
        Assert.Empty(
            Parse("search shop.svc.cluster.local svc.cluster.local cluster.local|options ndots:5").SearchDomains
        );

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static ResolvConf Parse(string lines) =>
        ResolvConf.Parse(lines.Replace('|', '\n'), () => ["nameserver 127.0.0.53", "nameserver 198.51.100.1"]);
}
