using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

/// <summary>Tests that start their own hosts, and mostly work on a kernel without ipvlan too.</summary>
public abstract class EnrolmentTestBase : OwnClusterTestBase
{
    protected Task StartStandalone(int count, string settings = "") =>
        StartCluster(new(count) { Formation = Formation.None, Settings = settings });

    protected static Task CreateNetwork(LabHost host, string name, int number = 9) =>
        host.CreateNetwork($"--subnet 10.{number}.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 {name}");

    protected static string GetPath(LabHost host, string file) => Path.Combine(host.Daemon.Data, "cluster", file);

    protected async Task AssertStandalone(LabHost host)
    {
        var status = await host.Ctl.RunChecked("cluster ca status --format {{.mode}},{{.address}}");
        Assert.Equal("standalone,127.0.0.1:4053", status);
        Assert.False(File.Exists(GetPath(host, "ca.key")));
        await WaitUntilSettled(host);
        Assert.DoesNotContain(":4053 ", (await host.Namespace.Run("ss", "-tln")).Out, StringComparison.Ordinal);
    }
}
