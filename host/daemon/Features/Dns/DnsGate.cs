using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Runtime.Dns;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Collects the facts for a container's <see cref="LookupPolicy"/>. Thread-safe.</summary>
internal sealed class DnsGate(DnsServer dns, ContainerSockets sockets, bool isDocker)
{
    private static readonly PortProtocol[] Protocols = [PortProtocol.Udp, PortProtocol.Tcp];
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);

    /// <summary>Names normally arrive 0.1 s after the start, and never if ipvland cannot use Docker's API.</summary>
    private static readonly TimeSpan NamingTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long a query for an external name may wait. It is less than the clients' timeouts.</summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan NamingPollInterval = TimeSpan.FromMilliseconds(20);

    private readonly long _created = Stopwatch.GetTimestamp();
    private readonly Lock _reading = new();
    private volatile Facts _facts = new([], [], 0);

    /// <summary>The container's endpoints that have a listener.</summary>
    public ImmutableArray<EndpointId> Endpoints { get; set; } = [];

    /// <summary>The container's resolv.conf when a query last needed it.</summary>
    public ResolvConf Settings { get; set; } = ResolvConf.Unknown;

    /// <summary>Whether the rules apply to any of the container's endpoints.</summary>
    public bool IsRestricted
    {
        get
        {
            foreach (var endpoint in Endpoints)
            {
                if (State.GetFilter(endpoint) is not null)
                    return true;
            }

            return false;
        }
    }

    /// <summary>Whether a query can be decided without <see cref="Refresh"/>.</summary>
    public bool IsCurrent => !AwaitsInspection && (!IsRestricted || (IsFresh && !MustHold));

    /// <summary>
    /// Whether the container's project and other networks, which decide its names, will soon be known.
    /// </summary>
    public bool AwaitsInspection =>
        Stopwatch.GetElapsedTime(_created) < NamingTimeout
        && (
            isDocker
                ? Models.DockerContainers.Current is not null && !Endpoints.All(IsInspected)
                : dns.Podman is { } podman && Endpoints.Any(podman.IsPending)
        );

    /// <summary>Whether the runtime has not described the container, however long ago it started.</summary>
    public bool IsUnidentified =>
        isDocker
            ? Models.DockerContainers.Current is not null && Endpoints.All(IsUnnamed)
            : dns.Podman is { } podman && Endpoints.All(podman.IsPending);

    /// <summary>Whether Podman reports that the container has <c>--dns</c>.</summary>
    public bool HasOwnServers => dns.Podman is { } podman && Endpoints.Any(podman.HasOwnServers);

    private ReadModels Models => dns.Models;

    private DnsPolicyState State => Models.Dns.Policy;

    private bool IsFresh => Stopwatch.GetElapsedTime(_facts.Time) < MaxAge;

    private bool AwaitsNames =>
        Stopwatch.GetElapsedTime(_created) < NamingTimeout
        && Endpoints.Any(e => State.GetFilter(e) is { AwaitsNames: true, V4.Default: FilterVerdict.Deny });

    private bool MustHold =>
        AwaitsNames && GetPolicy() is { } policy && !_facts.HostServers.All(s => policy.Allows(s, PortProtocol.Udp));

    /// <summary>Reads the facts, and holds a new container's first queries until its names are known.</summary>
    public async Task Refresh()
    {
        var start = Stopwatch.GetTimestamp();
        if (IsRestricted && !IsFresh)
            await Task.Run(ReadFacts);
        while ((MustHold || AwaitsInspection) && Stopwatch.GetElapsedTime(start) < MaxHold)
            await Task.Delay(NamingPollInterval);
    }

    /// <summary>Returns the policy, or null if the container has a network that needs no rule.</summary>
    public LookupPolicy? GetPolicy() => _facts.Links.Any(IsUnrestricted) ? null : GetPolicyOfEndpoints();

    /// <summary>Returns the names that Docker would resolve: the local containers of the same networks.</summary>
    /// <returns>The scope, and the networks' names, which Docker accepts as domains.</returns>
    public (DnsScope Scope, IEnumerable<string> Domains) GetDockerNames()
    {
        var endpoints = Endpoints
            .Union(_facts.Links.Select(l => l.Endpoint).OfType<EndpointId>())
            .Select(Models.View.Current.Endpoints.GetValueOrDefault)
            .OfType<EndpointState>()
            .ToList();
        return (
            DnsScope.ForContainer(endpoints.Select(e => e.Network).Distinct()) with
            {
                IsLocalOnly = true,
            },
            endpoints.Select(e => e.Names.Network.ToLowerInvariant())
        );
    }

    public void Record(ImmutableArray<Ip> servers, PortProtocol protocol)
    {
        var endpoint = Endpoints
            .OrderBy(e => State.GetFilter(e)?.V4.Default ?? (FilterVerdict)byte.MaxValue)
            .FirstOrDefault();
        foreach (var server in servers)
            State.Record(endpoint, server, protocol, TimeProvider.System.GetUtcNow());
    }

    /// <summary>Decides whether the kernel must keep a Docker container from Docker's server. It blocks.</summary>
    /// <param name="captureError">The reason why ipvland cannot serve the container in Docker's place, or null.</param>
    /// <returns>The reason why the container resolves external names without a rule, or null.</returns>
    public string? UpdateBlock(string? captureError)
    {
        // The container has all its networks once it has its names.
        if (!Endpoints.Any(e => State.GetFilter(e) is { V4.Default: FilterVerdict.Deny }) || AwaitsNames)
            return null;
        ReadFacts();
        var policy = GetPolicyOfEndpoints();
        var blocked = Array.FindAll(Protocols, p => policy?.BlocksDocker(p, Settings) == true);
        var others = _facts.Links.Where(IsUnrestricted).ToList();
        var block = ResolverBlock.For(others.Count == 0 && captureError is null ? blocked : []);
        foreach (var change in Endpoints.Select(e => State.SetBlock(e, block)).OfType<ResolverBlockChanged>())
            dns.Events?.Publish(change);
        return !blocked.Contains(PortProtocol.Udp) || others.Exists(l => l.Endpoint is not null || l.HasDefaultRoute)
                ? null
            : others is [var foreign, ..] ? $"only Docker knows the names in the network of {foreign.Name}"
            : captureError;
    }

    private bool IsInspected(EndpointId endpoint) =>
        Models.DockerContainers.Current?.ByEndpoint.ContainsKey(endpoint) != false && !IsUnnamed(endpoint);

    /// <summary>The join records only the runtime, and the inspection adds the other names.</summary>
    private bool IsUnnamed(EndpointId endpoint) =>
        Models.View.Current.Endpoints.GetValueOrDefault(endpoint) is { Names.ContainerId: "" };

    private LookupPolicy? GetPolicyOfEndpoints() =>
        Endpoints.Select(State.GetFilter).OfType<DnsFilter>().ToImmutableArray() is { IsEmpty: false } filters
            ? new(filters, _facts.HostServers, Models.DockerApi.Current is { } api && api < DockerVersion.Docker28)
            : null;

    /// <summary>Matches the link of another driver, or of an open network that leads outside.</summary>
    private bool IsUnrestricted(ContainerLink link) =>
        link.Endpoint is not { } id
        || (
            Models.View.Current.Endpoints.GetValueOrDefault(id) is { } endpoint
            && Models.GetSpec(endpoint.Network) is { IsIsolated: false, Internal: false } spec
            && PolicyOption.GetValue(spec) == PolicyOption.Open
            && State.GetFilter(id) is null
        );

    private void ReadFacts()
    {
        lock (_reading)
        {
            if (IsFresh)
                return;
            var links = _facts.Links;
            try
            {
                links = sockets.ReadLinks();
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
            {
                // Keep the last list. Without any, the rules apply.
            }

            _facts = new(links, ResolvConf.ReadHostServers(), Stopwatch.GetTimestamp());
        }
    }

    private sealed record Facts(ImmutableArray<ContainerLink> Links, ImmutableArray<Ip> HostServers, long Time);
}
