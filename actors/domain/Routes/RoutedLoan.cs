namespace IpvlanActors.Domain.Routes;

/// <summary>
/// An address that a host behind the router has borrowed from a block in this rack, with <c>between_racks=routed</c>.
/// It needs a route of its own, because the block's route would keep its packets from the router.
/// </summary>
/// <param name="Borrower">The borrower's address on the parent, or null if it has not advertised one.</param>
public sealed record RoutedLoan(Prefix Address, LinkName Parent, Ip? Borrower)
{
    public static IEnumerable<RoutedLoan> FindAll(
        RouteBasis basis,
        ImmutableSortedDictionary<HostId, HashMap<Prefix, RouteVerdict>> verdicts
    )
    {
        foreach (var (id, network) in basis.View.Networks)
        {
            if (
                network is not { Spec: { IsRouted: true } spec, Parent: { } parent }
                || basis.Fabric.GetMode(spec) != BetweenRacks.Routed
                || !basis.Catalogue.Networks.TryGetValue(id, out var entry)
            )
            {
                continue;
            }

            foreach (var (address, owner) in entry.Blocks.Where(b => b.Key.IsSingle))
            {
                if (
                    FindVerdict(owner.Host, address)
                        is { } verdict
                            and ({ IsViaRouter: true } or { IsAdvertised: false })
                    && entry.Blocks.FindLongestMatch(Prefix.Create(address.First, address.Length - 1)) is { } lender
                    && FindVerdict(lender.Value.Host, lender.Key) is not { IsViaRouter: true }
                )
                {
                    yield return new(address, parent.Name, verdict.NextHop);
                }
            }
        }

        RouteVerdict? FindVerdict(HostId host, Prefix block) =>
            verdicts.TryGetValue(host, out var blocks) && blocks.TryGetValue(block, out var found) ? found : null;
    }

    /// <param name="toBorrower">The host's route to <see cref="Borrower"/>.</param>
    public Route CreateRoute(Route toBorrower) =>
        new(Address, RouteKind.Unicast, toBorrower.NextHop, Parent, Ownership.LoanMetric, Ownership.RouteProtocol)
        {
            OnLink = toBorrower.OnLink,
        };
}
