using IpvlanActors.Api;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

public sealed class RenamedMachineTests
{
    /// <summary>The test node's name differs from the machine's, as after a rename.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Enrolment_restarts_the_node_of_a_renamed_machine_unless_its_name_is_configured(bool isConfigured)
    {
        await using var host = new TestHost();
        var node = await host.Start();
        var config = SettingValues.Defaults;
        if (isConfigured)
            config = config.With(HostKeys.Name, node.Context.HostName, "test");
        var settings = DaemonSettings.Read(config, "/nonexistent", null);
        var enrolment = new DaemonContext(node.DaemonNode, settings, 0, default).Enrolment;

        var refusal = EnrolmentChecks.CheckSettings(enrolment);

        Assert.Equal(isConfigured ? null : RefusalCodes.IdentityChanged, refusal?.Code);
        Assert.Equal(!isConfigured, enrolment.WhenRenamed.IsCompleted);
    }

    [Theory]
    [InlineData("init", "")]
    [InlineData("join", "192.0.2.1 --token secret")]
    public async Task Command_is_repeated_once_the_node_has_its_new_name(string verb, string arguments)
    {
        await using var node = await FakeNode.Start();
        var name = "template";
        node.On("GET /v1/status", http =>
            http.Response.WriteAsJsonAsync(
                new NodeStatus(name, "1f", 1, "ready", [], 0, 0, 0, 1, "/data", default, 1),
                ContractJson.Default.NodeStatus
            )
        );
        node.On($"POST /v1/cluster/{verb}", http =>
        {
            var code = name == "web" ? RefusalCodes.AlreadyMember : RefusalCodes.IdentityChanged;
            name = "web";
            http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            http.Response.ContentType = "application/problem+json";
            return http.Response.WriteAsync(
                $$"""{"title":"Refused","status":503,"reasons":[{"code":"{{code}}","text":"refused"}]}"""
            );
        });

        await Tool.Run(node, $"cluster {verb} {arguments}");

        Assert.Equal(2, node.Requests.Count(r => r.Request == $"POST /v1/cluster/{verb}"));
    }
}
