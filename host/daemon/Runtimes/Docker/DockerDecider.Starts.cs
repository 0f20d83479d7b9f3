using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Dhcp;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>A container that is stopped despite its restart policy, because it could not join a network.</summary>
/// <param name="CanStart">Whether the cause has ended.</param>
/// <param name="Warning">The condition to report until it runs, or null if the cause is reported elsewhere.</param>
internal sealed record FailedStart(string Id, string Name, bool CanStart, HealthCondition? Warning);

internal sealed partial class DockerDecider
{
    /// <summary>dockerd's prefix for the error of a plugin.</summary>
    private const string PluginError = "remote: ";

    /// <summary>The refusals after which a start is retried. Their errors for Docker include the code.</summary>
    public static readonly ImmutableArray<string> ResumableCodes =
    [
        RefusalCodes.Busy,
        RefusalCodes.Fenced,
        RefusalCodes.JournalFailed,
        RefusalCodes.NetworkUnknown,
        RefusalCodes.OutcomeUnknown,
        RefusalCodes.ParentMissing,
        RefusalCodes.RegistryUnreachable,
    ];

    /// <summary>
    /// dockerd applies a restart policy when a container exits and once at boot, and never retries a start that failed.
    /// It stores the error with the container until the next start. That record identifies the containers, so a restart
    /// of ipvland loses nothing. dockerd does not record a <c>docker stop</c> that follows the failed start.
    /// </summary>
    public IEnumerable<FailedStart> GetFailedStarts() =>
        docker
            .Exited.GroupBy(e => e.Id)
            .Select(same => Diagnose(same.Key, same.First().Container, same.Select(e => View.Networks[e.Network])))
            .OfType<FailedStart>();

    private FailedStart? Diagnose(string id, DockerContainer container, IEnumerable<HostNetworkState> networks)
    {
        var name = container.Name.TrimStart('/');
        var lacksParent = networks.Any(n => facts.WithoutParent.Contains(n.Network));
        if (networks.FirstOrDefault(n => IsWaiting(container, n)) is { } network)
        {
            var canStart = !lacksParent && !facts.WithoutLeases.Contains(network.Network);
            return new(id, name, canStart, DescribeMissingLease(name));
        }

        var cause = ResumableCodes.FirstOrDefault(code => HasFailedWith(container, $"[{code}]"));
        if (cause is not null || HasMissedPlugin(container) || HasUnansweredCall(container))
        {
            var lasts =
                facts.IsFenced
                || facts.HasDiskFailed
                || lacksParent
                || (cause == RefusalCodes.RegistryUnreachable && facts.IsRegistryDown);
            var warning =
                facts.HasDiskFailed ? DescribeFailedDisk(name)
                : lacksParent || cause == RefusalCodes.ParentMissing ? DescribeMissingParent(name)
                : HasUnansweredCall(container) ? DescribeOutage(name, "a network plugin did not respond")
                : cause is null or RefusalCodes.Busy ? DescribeOutage(name, "ipvland was down or busy")
                : null;
            return new(id, name, !lasts, warning);
        }

        return HasFailedWith(container, PluginError)
            ? new(id, name, CanStart: false, DescribeRefusal(name, container.State!.Error!))
            : null;
    }

    internal static bool IsWaiting(DockerContainer container, HostNetworkState network) =>
        HasFailedWith(container, LeaseConditions.GetFailurePrefix(network));

    /// <summary>Matches dockerd's errors for a plugin that it could not discover, or could not connect to.</summary>
    private bool HasMissedPlugin(DockerContainer container) =>
        HasFailedWith(container, $"plugin \"{driver}\" not found") || HasFailedWith(container, $"/{driver}.sock: ");

    /// <summary>
    /// Matches dockerd's errors for a call that timed out or was cut off. They name only the method, so the plugin may
    /// be that of another of the container's networks. An error that names a socket does identify the plugin.
    /// </summary>
    private static bool HasUnansweredCall(DockerContainer container) =>
        (HasFailedWith(container, "/IpamDriver.") || HasFailedWith(container, "/NetworkDriver."))
        && !HasFailedWith(container, ".sock: ");

    private static bool HasFailedWith(DockerContainer container, string cause) =>
        container.HostConfig.RestartPolicy?.Name is not (null or "" or "no")
        && container.State is { Status: "exited", Error: { } error }
        && error.Contains(cause, StringComparison.Ordinal);

    private static HealthCondition DescribeRefusal(string name, string error) =>
        HealthCondition.Warning(
            HealthCodes.ContainerStopped,
            $"container {name} is stopped despite its restart policy: {error.Split(PluginError, 2)[1].TrimEnd('.')}",
            $"Fix the cause and run 'docker start {name}', or run 'docker update --restart=no {name}'."
        );

    private static HealthCondition DescribeFailedDisk(string name) =>
        HealthCondition.Warning(
            HealthCodes.ContainerStopped,
            $"container {name} is stopped because the journal cannot be written",
            $"ipvland starts it when the disk works. To prevent that, run 'docker update --restart=no {name}'."
        );

    private static HealthCondition DescribeMissingParent(string name) =>
        HealthCondition.Warning(
            HealthCodes.ContainerStopped,
            $"container {name} is stopped because the parent link of its network is missing or unusable",
            $"ipvland starts it when the link is up. To prevent that, run 'docker update --restart=no {name}'."
        );

    private static HealthCondition DescribeOutage(string name, string cause) =>
        HealthCondition.Warning(
            HealthCodes.ContainerStopped,
            $"container {name} is stopped because {cause} during its start",
            $"ipvland starts it again. To prevent that, run 'docker update --restart=no {name}'."
        );

    private static HealthCondition DescribeMissingLease(string name) =>
        HealthCondition.Warning(
            HealthCodes.LeaseFailed,
            $"container {name} is stopped because it got no DHCP lease",
            $"ipvland starts it when leases are available. To prevent that, run 'docker update --restart=no {name}'."
        );
}
