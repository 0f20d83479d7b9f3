using IpvlanActors.Tests.Lab.Enrolment;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Services;

/// <summary>A cluster formed with init and join, which the test process and its child processes can reach.</summary>
public abstract class ServiceCluster : EnrolmentTestBase
{
    private static readonly string Link = $"lab{Environment.ProcessId}";
    private bool _isLinked;

    /// <summary>The path of a profile with the role client.</summary>
    protected string Profile => Path.Combine(Path.GetDirectoryName(H1.Daemon.Data)!, "billing.ipvland");

    public override async Task DisposeAsync()
    {
        if (_isLinked)
            await RunIp($"link del {Link}");
        await base.DisposeAsync();
    }

    /// <summary>Uses a range that is reserved for benchmarks, because the machine itself gets a route to it.</summary>
    protected async Task StartForService(int count)
    {
        await StartCluster(count, address: "198.18.41.N/24");
        await RunIp($"link add {Link} type veth peer name service netns {Switch.Name}");
        _isLinked = true;
        await Switch.Ip("link set service master br0 up");
        await RunIp($"addr add 198.18.41.200/24 dev {Link}", $"link set {Link} up");
        await WaitUntilReady();
        await H1.Ctl.RunChecked($"access issue billing --role client --out {Profile}");
    }

    protected LabHost GetHost(string name) => Hosts.Single(host => host.Daemon.Config.Host == name);

    /// <summary>Waits until all hosts are ready, and the registry would survive the loss of one.</summary>
    protected async Task WaitUntilReady()
    {
        await WaitForCluster([.. Hosts]);
        await Eventually.Holds(async () => Assert.Equal(1, (await H1.Ctl.Cluster()).FailureTolerance), 60, H1);
    }

    /// <summary>Starts a process, because the long-running one would cache the index of an earlier link.</summary>
    private static async Task RunIp(params string[] lines) =>
        (await Shell.Run("ip", ["-batch", "-"], string.Join('\n', lines) + "\n")).EnsureSuccess();
}
