namespace IpvlanActors.Domain.Tracing;

/// <summary>A container or a plain address at one end of a trace.</summary>
/// <param name="Host">The name of the container's host, or empty for a plain address.</param>
/// <param name="Network">The name of the container's network, or empty for a plain address.</param>
public sealed record TraceEnd(string Name, string Host, string Network, Ip Address)
{
    /// <summary>The state from the container's host, or null for a plain address or if the query failed.</summary>
    public EndState? State { get; init; }

    /// <summary>The reason the query to the container's host failed, or empty.</summary>
    public string Failure { get; init; } = "";

    /// <summary>Whether the query failed because the container's host did not respond.</summary>
    public bool IsHostUnreachable { get; init; }

    public bool IsContainer => Host.Length > 0;

    public static TraceEnd ForAddress(Ip address) => new(address.ToString(), "", "", address);
}

/// <summary>The steps of a trace, in the order in which a packet passes them.</summary>
public sealed record TraceReport(TraceEnd Source, TraceEnd Target, ImmutableArray<TraceStep> Steps)
{
    /// <summary>The first broken step, or null if none is known to be broken.</summary>
    public TraceStep? FirstBroken => Steps.FirstOrDefault(s => s.Status == StepStatus.Broken);

    /// <summary><c>reachable</c>, <c>broken</c>, or <c>unverified</c> if no probe could be sent.</summary>
    public string Outcome =>
        FirstBroken is not null ? "broken"
        : Source.State?.Probe is null ? "unverified"
        : "reachable";
}

/// <param name="Name">One of <see cref="StepNames"/>.</param>
/// <param name="Fix">The action to take, or empty if there is none.</param>
public sealed record TraceStep(string Name, StepStatus Status, string Text, string Fix)
{
    /// <summary>The status as the APIs report it.</summary>
    public string StatusName =>
        Status switch
        {
            StepStatus.Ok => "ok",
            StepStatus.Broken => "broken",
            StepStatus.Unverified => "unverified",
            _ => "skipped",
        };
}

public enum StepStatus : byte
{
    Ok,
    Broken,

    /// <summary>The step applies, but the state to evaluate it is unavailable or inconclusive.</summary>
    Unverified,

    /// <summary>The step does not apply to this path, or cannot be evaluated until another is fixed.</summary>
    Skipped,
}

/// <summary>The stable names of the steps.</summary>
public static class StepNames
{
    public const string ServiceAddress = "service-address";
    public const string Link = "link";
    public const string Policy = "policy";
    public const string Isolation = "isolation";
    public const string Conntrack = "conntrack";
    public const string Firewall = "firewall";
    public const string ContainerRoute = "container-route";
    public const string HostRoute = "host-route";
    public const string NextHop = "next-hop";
    public const string RemoteEndpoint = "remote-endpoint";
    public const string ReturnPath = "return-path";
    public const string Probe = "probe";
    public const string Port = "port";
    public const string Mtu = "mtu";
}

/// <summary>The result of one check, before it is assigned to a step.</summary>
internal sealed record Verdict(StepStatus Status, string Text, string Fix = "")
{
    public bool IsBroken => Status == StepStatus.Broken;

    public static Verdict Ok(string text) => new(StepStatus.Ok, text);

    public static Verdict Broken(string text, string fix) => new(StepStatus.Broken, text, fix);

    public static Verdict Unverified(string text, string fix = "") => new(StepStatus.Unverified, text, fix);

    public static Verdict Skipped(string text) => new(StepStatus.Skipped, text);

    public TraceStep ToStep(string name) => new(name, Status, Text, Fix);
}
