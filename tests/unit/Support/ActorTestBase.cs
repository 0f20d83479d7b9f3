using Akka.Configuration;
using Akka.TestKit.Xunit2;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>
/// Gives each test an actor system. Akka's timeouts of 3 to 5 s are too short for a busy machine, and only a failing
/// test waits for the longer ones.
/// </summary>
public abstract class ActorTestBase(Config? config = null, string? systemName = null)
    : TestKit((config ?? Config.Empty).WithFallback(Defaults), systemName)
{
    private static readonly Config Defaults = ConfigurationFactory.ParseString(
        """
        akka.loglevel = WARNING
        akka.log-dead-letters = off
        akka.logger-startup-timeout = 60 s
        akka.test { single-expect-default = 60 s, default-timeout = 60 s }
        """
    );
}
