using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.State;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

public sealed class ReusedNameTests
{
    private static readonly NetworkId Old = Network('a');
    private static readonly NetworkId New = Network('b');
    private static readonly NetworkSpec Web = Spec("10.1.0.0/24", "parent=eth0", name: "web");

    [Fact]
    public void Name_selects_the_new_network_while_the_host_still_has_the_removed_one() =>
        Assert.Equal(New, Resolve(Tombstones.Empty.With(RemovedNetwork.Create(Old, Web, Noon))).Value);

    [Fact]
    public void Name_is_ambiguous_if_no_removal_is_recorded() =>
        Refused(RefusalCodes.ReferenceAmbiguous, Resolve(Tombstones.Empty).Refusal, Old.Short, New.Short);

    private static Result<NetworkId> Resolve(Tombstones tombstones)
    {
        var attached = new NetworkAttached(At(), Old, Web, ParentLink.Given(Link("eth0")), Noon);
        var view = HostView.Empty.With(Old, HostNetworkDecider.Evolve(HostNetworkDecider.Initial, attached));
        var created = NetworkDecider.Evolve(NetworkDecider.Initial, new NetworkCreated(At(), New, Web));
        var reported = new ReportedNetworks();
        reported.UpdateJournal(new(New, created, 1));
        reported.UpdateEntry(New);
        var models = new ReadModels(new HostViewStore(view));
        models.Writers.Catalogue.Current = Catalogue.Empty with
        {
            Networks = reported.Entries,
            Tombstones = tombstones,
        };
        return ReferenceResolver.ResolveNetwork("web", models);
    }
}
