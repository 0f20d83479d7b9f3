using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Clients;

/// <summary>
/// A cluster that the test process and its child processes can reach. It uses a range that is reserved for benchmarks,
/// because the machine itself gets a route to it.
/// </summary>
public abstract class ReachableCluster(int hosts)
    : LabCluster(new(hosts) { Subnet = "198.18.41", SkipReason = Requires.GetSkipReason(Needs.Root) })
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

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        if (Options.SkipReason is not null)
            return;
        await RunIp($"link add {Link} type veth peer name service netns {Segments[0].Switch.Name}");
        _isLinked = true;
        await Segments[0].Switch.Ip("link set service master br0 up");
        await RunIp($"addr add 198.18.41.200/24 dev {Link}", $"link set {Link} up");
        await H1.Ctl.RunChecked($"access issue billing --role client --out {Profile}");
    }

    protected LabHost GetHost(string name) => Hosts.Single(host => host.Name == name);

    /// <summary>Starts a process, because the long-running one would cache the index of an earlier link.</summary>
    private static async Task RunIp(params string[] lines) =>
        (await Shell.Run("ip", ["-batch", "-"], string.Join('\n', lines) + "\n")).EnsureSuccess();
}
