namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// The reconciler's decision for one container link. A link is configured when it is created, and then belongs to the
/// container. The alias marks a link as configured, because one system call sets it together with everything else.
/// </summary>
/// <param name="Op">The operation to apply, or null if none is needed.</param>
/// <param name="Differences">The changes inside the container that are left alone.</param>
public sealed record SlaveDelta(Slave Slave, KernelOp? Op, ImmutableArray<string> Differences)
{
    /// <summary>The operation that follows once all of the link's routes exist, or null.</summary>
    public LimitRoutes? Limit { get; private init; }

    /// <summary>The differences as one text, which is empty if there are none.</summary>
    public string Description => string.Join("; ", Differences);

    /// <param name="parentMtu">The MTU of the link's parent, or null if the parent is about to be created.</param>
    public static SlaveDelta Create(
        Slave slave,
        ObservedSandbox sandbox,
        int? parentMtu,
        DesiredKernel desired,
        List<KernelProblem> problems
    )
    {
        var delta = Compare(slave, sandbox, parentMtu, desired, problems);
        var limit = new LimitRoutes(slave.Network, slave.Endpoint, slave.Sandbox, slave.RouteMtu);
        var actual = sandbox.Slaves.FirstOrDefault(s => s.Link.Alias == slave.Alias);

        // Any other operation may add routes.
        var addsRoutes = delta.Op is not null && slave.RouteMtu != 0;
        return delta with { Limit = (actual is null ? null : limit.For(actual)) ?? (addsRoutes ? limit : null) };
    }

    private static SlaveDelta Compare(
        Slave slave,
        ObservedSandbox sandbox,
        int? parentMtu,
        DesiredKernel desired,
        List<KernelProblem> problems
    )
    {
        var repair = KernelDelta.ForSlave(slave, sandbox, problems).SingleOrDefault();
        if (
            sandbox.Slaves.FirstOrDefault(s => s.Link.Alias == slave.Alias) is not { } actual
            || (repair is not null && desired.EndpointsToRepair.Contains(slave.Endpoint))
        )
        {
            return new(slave, repair, []);
        }

        var complete = KernelDelta.AddInheritedRoutes(slave, sandbox);
        var update = desired.Configured.GetUpdate(complete, actual, parentMtu);
        if (update is not null)
        {
            actual = actual with
            {
                Link = actual.Link with { Mtu = update.Mtu ?? actual.Link.Mtu },
                Routes = [.. actual.Routes, .. update.Routes.Select(r => r with { Device = actual.Link.Name })],
            };
        }

        return new(slave, update, repair is null ? [] : [.. LinkDifferences.Describe(complete, actual)]);
    }
}
