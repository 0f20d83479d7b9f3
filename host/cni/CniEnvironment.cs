namespace IpvlanActors.Cni;

/// <summary>The standard streams and environment of a plugin invocation.</summary>
internal sealed record CniEnvironment(Stream Input, Stream Output, Func<string, string?> Variable)
{
    /// <summary>The stream for user-facing warnings, which the protocol has no field for.</summary>
    public Stream Warnings { get; init; } = Stream.Null;

    /// <summary>The file used to detect whether the process runs in a user namespace.</summary>
    public string UidMapPath { get; init; } = "/proc/self/uid_map";

    /// <summary>
    /// The timeout for a response from ipvland. Slightly longer than the daemon's own command timeout.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(60);
}
