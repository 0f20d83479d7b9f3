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
    public void Borrow(ClaimBlock claim, IActorRef asker) =>
        network.Decide(new OfferAddress(claim.Stamp, claim), refusal =>
        {
            if (refusal is not null)
            {
                asker.Tell(new RegistryRefused(refusal));
                return;
            }

            node.CrashPoint("loan.offered");
            network.TellRegistry(); // publish first: the owner uses the catalogue to detect the loan's end
            var loan = network.State.Loans[claim.Wanted!.Value];
            network.Then(AskOwner(loan), answer => Lend(claim, loan, answer, asker));
        });

    private async Task<AddressLoan> AskOwner(Loan loan)
    {
        if (hosts.Find(loan.From) is not { } owner)
            return Unreachable(loan);
        try
        {
            var request = new LendRequest(network.Id, loan.Address, loan.To, loan.Epoch);
            return await owner.Ask<AddressLoan>(request, NetworkActor.HostTimeout);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return Unreachable(loan);
        }
    }

    private void Lend(ClaimBlock claim, Loan loan, AddressLoan answer, IActorRef asker)
    {
        if (answer.Refusal is { } refusal)
        {
            network.Decide(new ReturnAddress(node.Now(), loan.Address, loan.Epoch), _ =>
            {
                network.TellRegistry();
                asker.Tell(new RegistryRefused(refusal));
            });
            return;
        }

        node.CrashPoint("loan.agreed");
        network.Decide(new LendAddress(new(node.Now().At, claim.Stamp.Host), loan.Address, loan.Epoch), refused =>
        {
            node.CrashPoint("loan.lent");
            network.Answer(claim, refused, asker);
        });
    }

    private AddressLoan Unreachable(Loan loan) =>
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
