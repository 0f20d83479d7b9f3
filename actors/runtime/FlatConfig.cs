using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace IpvlanActors.Runtime;

/// <summary>Prepares a configuration for an actor system.</summary>
public static class FlatConfig
{
    /// <summary>
    /// Keeps the merged values and drops the fallbacks. Akka would merge all of those again for each section that it
    /// reads, which slows the start.
    /// </summary>
    public static Config Flatten(this Config config) => new(new HoconRoot(config.Root));
}
