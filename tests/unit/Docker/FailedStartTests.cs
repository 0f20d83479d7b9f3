using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Ipam;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public class FailedStartTests
{
    [Theory]
    [InlineData("always", "exited", true, true)]
    [InlineData("unless-stopped", "exited", true, true)]
    [InlineData("no", "exited", true, false)]
    [InlineData("always", "created", true, false)]
    [InlineData("always", "exited", false, false)]
    public void Only_a_container_with_a_policy_whose_restart_lacked_a_lease_is_started(
        string policy,
        string status,
        bool lackedLease,
        bool expected
    )
    {
        var network = HostNetworkDecider.Initial;
        var cause = lackedLease ? $"cannot get a DHCP lease on {network.Parent?.Name} for network lan: " : "";
        var container = new JsonObject
        {
            ["HostConfig"] = new JsonObject { ["RestartPolicy"] = new JsonObject { ["Name"] = policy } },
            ["State"] = new JsonObject { ["Status"] = status, ["Error"] = $"failed to create endpoint: {cause}" },
        };

        Assert.Equal(
            expected,
            DockerDecider.IsWaiting(container.Deserialize(EngineJson.Default.DockerContainer)!, network)
        );
    }
}
