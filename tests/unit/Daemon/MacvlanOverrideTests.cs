using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public class MacvlanOverrideTests()
    : ActorTestBase(
        "akka.loglevel = WARNING, akka.stdout-loglevel = OFF, akka.loggers = [\"Akka.TestKit.TestEventListener, "
            + "Akka.TestKit\"]"
    )
{
    [Fact]
    public void Macvlan_override_logs_a_warning_and_counts_as_support_for_links()
    {
        Environment.SetEnvironmentVariable("IPVLAND_BREAK", "macvlan");
        try
        {
            EventFilter
                .Warning(contains: "IPVLAND_BREAK=macvlan is set")
                .ExpectOne(() => MacvlanOverride.Warn(Sys.Log));
            Assert.Null(KernelChecks.Probe().IpvlanProblem); // Otherwise no network would be ready.
        }
        finally
        {
            Environment.SetEnvironmentVariable("IPVLAND_BREAK", null);
        }
    }
}
