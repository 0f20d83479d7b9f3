using IpvlanActors.Daemon.Features.Dns;
using Xunit;

namespace IpvlanActors.Tests.Unit.Dns;

public sealed class HostResolverTests
{
    [Theory]
    [InlineData("127.0.0.53", "192.0.2.1 fd00::1", "192.0.2.1 fd00::1", "127.0.0.53")]
    [InlineData("127.0.0.53", "192.0.2.1 fd00::1", "192.0.2.1", "127.0.0.53")]
    [InlineData("127.0.0.53", "192.0.2.1", "192.0.2.9", null)]
    [InlineData("127.0.0.53", "192.0.2.1", "8.8.8.8 8.8.4.4", null)]
    [InlineData("127.0.0.1", "", "8.8.8.8 8.8.4.4", "127.0.0.1")]
    [InlineData("127.0.0.1", "", "8.8.8.8", null)]
    [InlineData("127.0.0.1 192.0.2.1", "", "192.0.2.1", "127.0.0.1")]
    [InlineData("192.0.2.1 127.0.0.1", "", "192.0.2.1", null)]
    public void Container_uses_the_hosts_resolver_only_if_it_has_Podmans_substitutes(
        string host,
        string upstreams,
        string container,
        string? expected
    )
    {
        var resolver = HostResolver.Find(path => ToFile(path == "/etc/resolv.conf" ? host : upstreams));
        var settings = ResolvConf.Parse(ToFile(container), () => []);

        Assert.Equal(expected, resolver?.Serves(settings) == true ? $"{resolver.Address}" : null);
        Assert.NotEqual(true, resolver?.Serves(settings with { IsOfServer = true }));
    }

    private static string ToFile(string servers) => string.Concat(servers.Split(' ').Select(s => $"nameserver {s}\n"));
}
