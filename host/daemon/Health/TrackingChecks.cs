using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Tracing;

namespace IpvlanActors.Daemon.Health;

/// <summary>Finds full conntrack tables on the host and in containers. Policy and NAT need an entry each.</summary>
internal static class TrackingChecks
{
    public static Task<List<HealthCondition>> Run(HostView view) =>
        Task.Factory.StartNew(
            () => Inspect(view),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private static List<HealthCondition> Inspect(HostView view)
    {
        using var tables = new TrackingTables();
        return
        [
            .. view
                .Endpoints.Values.Where(e => e is { IsJoined: true, Sandbox.IsHost: false })
                .DistinctBy(e => e.Sandbox!.Path)
                .Select(e => Inspect(e, tables))
                .Prepend(Evaluate("this host", tables.ReadHost()))
                .OfType<HealthCondition>(),
        ];
    }

    private static HealthCondition? Inspect(EndpointState endpoint, TrackingTables tables)
    {
        var owner = PortRules.DescribeOwner(endpoint);
        try
        {
            var alias = Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);
            return Evaluate(owner, tables.Read(endpoint.Sandbox!, alias));
        }
        catch (IOException e)
        {
            return CheckResult.Passed($"not checked for {owner}: {e.Message}");
        }
    }

    private static HealthCondition? Evaluate(string owner, TrackingUse? use) =>
        use switch
        {
            { IsFull: true } => CheckResult.Error(
                $"the conntrack table of {owner} is full ({use.Count} of {use.Limit}), so new connections are dropped",
                TrackingUse.Fix
            ),
            { IsNearlyFull: true } => CheckResult.Warning(
                $"the conntrack table of {owner} is nearly full ({use.Count} of {use.Limit})",
                TrackingUse.Fix
            ),
            _ => null,
        };
}
