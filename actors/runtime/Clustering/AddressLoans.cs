using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Lends single addresses from one host's blocks to another host. It reserves the address for the borrower, asks the
/// owner, and replies only once both steps are journaled. Runs inside <see cref="NetworkActor"/>.
/// </summary>
internal sealed class AddressLoans(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    public void Borrow(ClaimBlock claim, IActorRef replyTo) =>
        network.Decide(new OfferAddress(claim.Stamp, claim), refusal =>
        {
            if (refusal is not null)
            {
                replyTo.Tell(new RegistryRefused(refusal));
                return;
            }

            node.CrashPoint("loan.offered");
            network.NotifyRegistry(); // publish first: the owner uses the catalogue to detect the loan's end
            var loan = network.State.Loans[claim.RequestedAddress!.Value];
            network.ContinueWith(RequestLoan(loan), reply => OnLoanReply(claim, loan, reply, replyTo));
        });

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

    private void OnLoanReply(ClaimBlock claim, Loan loan, AddressLoan reply, IActorRef replyTo)
    {
        if (reply.Refusal is { } refusal)
        {
            network.Decide(new ReturnAddress(node.Now(), loan.Address, loan.Epoch), _ =>
            {
                network.NotifyRegistry();
                replyTo.Tell(new RegistryRefused(refusal));
            });
            return;
        }

        node.CrashPoint("loan.agreed");
        network.Decide(new LendAddress(new(node.Now().At, claim.Stamp.Host), loan.Address, loan.Epoch), refused =>
        {
            node.CrashPoint("loan.lent");
            network.ReplyToClaim(claim, refused, replyTo);
        });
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
