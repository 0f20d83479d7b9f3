namespace IpvlanActors.Tests.Lab.Support;

/// <summary>How the hosts of a <see cref="LabCluster"/> become a cluster.</summary>
public enum Formation
{
    /// <summary>With <c>cluster init</c> and <c>cluster join</c>.</summary>
    Enrolled,

    /// <summary>With seeds and the certificates of <c>ipvland certs</c>. The first host starts the registry.</summary>
    Files,

    /// <summary>Like <see cref="Files"/>, but any host can run the registry, which is in PostgreSQL.</summary>
    PostgreSql,

    /// <summary>Not at all. The daemons run standalone.</summary>
    None,
}

/// <summary>The shape of a <see cref="LabCluster"/>.</summary>
/// <param name="Hosts">The number of hosts. Three or more have voters, and eight or more have agents.</param>
public sealed record ClusterOptions(int Hosts = 2)
{
    public Formation Formation { get; init; }

    /// <summary>Additional machines, which are wired and configured but not started.</summary>
    public int Spares { get; init; }

    /// <summary>
    /// Whether every third host is in a second rack. Host N then has 10.R.0.N and fd0R::N, where R is 1 or 2, and a
    /// default route to its rack's router, which has no routes to containers. Otherwise it has fd00::N and address N of
    /// <see cref="Subnet"/>, and no default route.
    /// </summary>
    public bool HasTwoRacks { get; init; }

    /// <summary>The first three bytes of the hosts' IPv4 addresses in a single rack.</summary>
    public string Subnet { get; init; } = "10.0.0";

    /// <summary>Whether the cluster uses the hosts' IPv6 addresses.</summary>
    public bool IsOverIpv6 { get; init; }

    /// <summary>Additional configuration lines for every host.</summary>
    public string Settings { get; init; } = "";

    /// <summary>The links, routing and firewall of every host.</summary>
    public HostProfile Profile { get; init; }

    /// <summary>The hosts' dockerd, or null for none.</summary>
    public DockerOptions? Docker { get; init; }

    /// <summary>
    /// The reason not to start, or null. xUnit creates a fixture even if its tests are skipped. With null, the daemons
    /// use macvlan links on a kernel without ipvlan.
    /// </summary>
    public string? SkipReason { get; init; } = Machine.SkipReason;
}

/// <param name="Arguments">Additional arguments of dockerd.</param>
public sealed record DockerOptions(string Arguments = "")
{
    /// <summary>The number of machines, starting with h1, that run dockerd.</summary>
    public int Hosts { get; init; } = int.MaxValue;

    /// <summary>Selects the hosts, by zero-based index, that create the cluster's networks in Docker.</summary>
    public Func<int, bool> AutoCreates { get; init; } = _ => false;

    /// <inheritdoc cref="Docker.Dockerd.HasFirewall"/>
    public bool HasFirewall { get; init; }
}
