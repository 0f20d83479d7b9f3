using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed partial class RegistryActorTests
{
    [Fact]
    public async Task Registration_reply_flags_a_restarted_host_whose_start_count_did_not_increase()
    {
        var (instance, other) = (Guid.NewGuid(), Guid.NewGuid());
        Assert.Equal(0, await RegisterIncarnation(5, instance));
        Assert.Equal(0, await RegisterIncarnation(5, instance));
        Assert.Equal(5, await RegisterIncarnation(4, other));
        Assert.Equal(5, await RegisterIncarnation(5, other));
        Assert.Equal(0, await RegisterIncarnation(6, other));
        Assert.Equal(new KnownHost("h2", 6), (await Catalogue()).Hosts[Two]);
        await Stop();
        _hosts.Downed.Clear();
        Start();
        Assert.Equal(6, await RegisterIncarnation(6, instance));
        Assert.DoesNotContain(_hosts.Downed.ToArray(), d => d.Host == Two);
        Assert.Equal(0, await RegisterIncarnation(6, other)); // the journal tells the processes apart
        Assert.Single(_hosts.Downed.ToArray(), d => d.Host == Two); // the host may have changed its address
        Assert.Equal(0, await RegisterIncarnation(7, other));

        async Task<long> RegisterIncarnation(long incarnation, Guid by)
        {
            var known = Assert.IsType<HostKnown>(
                await Ask(new RegisterHostRequest(At(Two), "h2", incarnation, 0, false, by))
            );
            Assert.Equal((await Catalogue()).Version, known.Version);
            return known.LaterIncarnation;
        }
    }
}
