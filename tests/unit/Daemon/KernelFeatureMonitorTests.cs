using Akka.Actor;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

public class KernelFeatureMonitorTests
{
    [Fact]
    public async Task Missing_kernel_feature_is_reported_until_it_becomes_available()
    {
        using var system = ActorSystem.Create("host", "akka.loggers = [], akka.stdout-loglevel = OFF");
        var models = new ReadModels(new HostViewStore(HostView.Empty));
        var node = new Node(
            system,
            new(HostA, "h1", "boot", TimeProvider.System, models, TimeSpan.Zero, static _ => { }),
            ActorRefs.Nobody,
            1
        );
        var daemon = new DaemonContext(
            node,
            DaemonSettings.Read(HoconFiles.Load(null, new Dictionary<string, string>()), null, null),
            0,
            Noon
        );
        var features = new KernelFeatures(false, true, true, ["no ipvlan: modprobe ipvlan"]);

        var monitor = KernelFeatureMonitor.Run(
            daemon,
            () => Volatile.Read(ref features),
            CancellationToken.None,
            TimeSpan.FromMilliseconds(10)
        );
        await Eventually.True(
            () => NodeProblems.List(models).Count(p => p == "no ipvlan: modprobe ipvlan") == 1,
            "the missing kernel feature is reported"
        );
        Volatile.Write(ref features, new(true, true, true, []));
        await monitor.WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Empty(models.Reported.All);
    }
}
