using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Lets a host borrow a single address from another host's block. Reserves the address, asks the block's owner, and
/// replies once the reservation and the owner's consent are journaled. Runs inside <see cref="NetworkActor"/>.
/// </summary>
internal sealed class AddressLoans(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    public async ActorTask<Refusal?> Borrow(ClaimBlock claim)
    {
        if (await network.Execute(new OfferAddress(claim.Stamp, claim)) is { } unavailable)
            return unavailable;
        node.CrashPoint("loan.offered");
        network.NotifyRegistry(); // Publish first: the lender takes back addresses not listed as lent.

        var loan = network.State.Loans[claim.RequestedAddress!.Value];
        if (await network.WaitFor(RequestLoan(loan)) is { Refusal: { } declined })
        {
            await network.Execute(new ReturnAddress(node.Now(), loan.Address, loan.Epoch));
            network.NotifyRegistry();
            return declined;
        }

        node.CrashPoint("loan.agreed");
        var stamp = new Stamp(node.Now().At, claim.Stamp.Host) { Asker = claim.Stamp.Asker };
        var refusal = await network.Execute(new LendAddress(stamp, loan.Address, loan.Epoch));
        node.CrashPoint("loan.lent");
        return refusal;
    }

    private async Task<AddressLoan> RequestLoan(Loan loan)
    {
        if (hosts.Find(loan.From) is not { } owner)
            return OwnerUnreachable(loan);
        try
        {
            var request = new LendRequest(network.Id, loan.Address, loan.To, loan.Epoch);
            return await owner.Ask<AddressLoan>(request, NetworkActor.HostTimeout);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return OwnerUnreachable(loan);
        }
    }

    private AddressLoan OwnerUnreachable(Loan loan) =>
        new(
            network.Id,
            loan.Address,
            loan.Epoch,
            new(
                RefusalCodes.HostUnreachable,
                $"cannot allocate address {loan.Address}: its block belongs to host {loan.From}, which is unreachable. "
                    + "Bring that host online or choose another address. If the host is permanently gone, run "
                    + $"'ipvlanctl cluster forget {loan.From}'."
            )
        );
}
