using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>A host with strict reverse path filtering, behind a router that has no routes to containers.</summary>
public sealed class NatHostFixture : IAsyncLifetime
{
    private Underlay? _underlay;
    private AddressEcho? _server;

    public LabHost Host { get; private set; } = null!;

    /// <summary>The host's dockerd, which is not started.</summary>
    public Dockerd Docker { get; private set; } = null!;

    /// <summary>The router, which serves <see cref="AddressEcho"/> at 192.168.1.1 and fd01::1.</summary>
    public Netns Router { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        if (NatFactAttribute.NatSkipReason is not null)
            return;
        _underlay = await Underlay.Create(("host", ["192.168.1.250/24", "fd01::250/64"]));
        Router = await _underlay.AddRouter((null, "192.168.1.1/24"), (null, "fd01::1/64"));
        _server = new(Router.Path);
        var netns = _underlay.Hosts[0];
        await netns.Ip("link set lo up", "route add default via 192.168.1.1", "route add default via fd01::1");
        await netns.SetSysctl("ipv4/conf/all/rp_filter", "1");
        Docker = new(netns) { HasFirewall = true };
        Host = LabHost.On(netns, new("h1") { Docker = $"enabled = on, api = \"{Docker.Socket}\"" });
        await Host.Daemon.Start();
    }

    /// <summary>Runs the commands of a code block in the manual's NAT page on the host.</summary>
    public async Task TypeManual(string text, Func<string, string>? edit = null)
    {
        var script = $"""
            export PATH="{Machine.BinDirectory}:$PATH"
            export IPVLAND_SOCKET="{Host.Daemon.Socket}" DOCKER_HOST="unix://{Docker.Socket}"
            {Manual.GetCommands("nat.md", text)}
            """;
        Assert.NotEqual(script, edit?.Invoke(script));
        var result = await Shell.Run(
            "nsenter",
            [$"--net={Host.Namespace.Path}", "bash", "-exc", edit?.Invoke(script) ?? script],
            seconds: 60
        );
        Assert.True(result.ExitCode == 0, $"{result}\n{Host.Daemon.LogTail()}");
    }

    public async Task DisposeAsync()
    {
        if (_underlay is null)
            return;
        _server?.Dispose();
        await Docker.DisposeAsync();
        await Host.DisposeAsync();
        await _underlay.DisposeAsync();
    }
}
