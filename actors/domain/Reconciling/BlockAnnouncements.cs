namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Exposes this host's address blocks to a BGP daemon as routes of type <c>unreachable</c>. FRR needs them in the main
/// table, the only one it redistributes for both IPv4 and IPv6. A copy in a separate table lets BIRD read them
/// alongside an existing main-table configuration.
/// </summary>
/// <param name="Table">The additional table, or 0 for none.</param>
/// <param name="MayAnnounce">
/// False until the registry confirms which blocks this host owns. They may have been reassigned, so their routes are
/// removed from both tables. The subnet-wide unreachable routes still cover unused addresses.
/// </param>
public sealed record BlockAnnouncements(uint Table, bool MayAnnounce)
{
    /// <summary>
    /// Whether the table is RT_TABLE_DEFAULT, RT_TABLE_MAIN or RT_TABLE_LOCAL, which the kernel consults by default.
    /// </summary>
    public static bool IsReservedTable(uint table) => table is >= 253 and <= 255;

    public ImmutableArray<Route> Apply(IEnumerable<Route> routes) =>
        [
            .. routes.SelectMany(r =>
                !IsBlockRoute(r) ? [r]
                : MayAnnounce ? ForBothTables(r)
                : []
            ),
        ];

    /// <summary>
    /// Rewrites route operations for this host's address blocks to cover both the main table and the table for BIRD.
    /// </summary>
    public ImmutableArray<KernelOp> Apply(IEnumerable<KernelOp> ops) =>
        [
            .. ops.SelectMany(op =>
                op switch
                {
                    AddRoute add when IsBlockRoute(add.Route) => MayAnnounce
                        ? ForBothTables(add.Route).Select(KernelOp (r) => new AddRoute(r))
                        : [],
                    DeleteRoute delete when IsBlockRoute(delete.Route) => ForBothTables(delete.Route)
                        .Select(KernelOp (r) => new DeleteRoute(r)),
                    _ => [op],
                }
            ),
        ];

    private static bool IsBlockRoute(Route route) =>
        route is { Metric: Ownership.BlockUnreachableMetric, Protocol: Ownership.RouteProtocol, Table: 0 };

    private IEnumerable<Route> ForBothTables(Route route) =>
        Table == 0 ? [route] : [route, route with { Table = Table }];
}
