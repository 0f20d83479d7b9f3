using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Deciding;

/// <summary>
/// Simulates one network, its registry and three hosts using only their deciders. Messages can be lost, duplicated and
/// reordered. The model assumes two guarantees that the actors provide: a response applies only to its own claim and
/// only within <see cref="BlockCooldown.ReplyLifetime"/>, and a host is down when an operator forgets it.
/// </summary>
internal sealed partial class OwnershipWorld
{
    private static readonly NetworkSpec Spec = Spec("10.1.0.0/28", "parent=eth0 block_size=30", "10.1.0.1");
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(5);

    private readonly HostModel[] _hosts = [.. "abc".Select(d => new HostModel(Host(d)))];
    private readonly List<(HostModel? To, Action Deliver)> _wire = [];
    private readonly HashSet<long> _epochs = [];
    private readonly HashSet<HostId> _registered = [];
    private readonly Dictionary<long, (ClaimBlock Claim, HostModel Asker, int Id)> _asked = [];
    private readonly List<(ClaimBlock Claim, HostModel Asker, int Id)> _decided = [];
    private NetworkState _registry = NetworkDecider.Initial;
    private double _now;
    private int _claims;
    private long _version;

    public OwnershipWorld()
    {
        Registry(new CreateNetwork(At(0), Network('1'), Spec));
        foreach (var host in _hosts)
        {
            _registered.Add(host.Id);
            host.Do(new AttachNetwork(Stamp(host), Network('1'), Spec, ParentLink.Given(Link("eth0")), Noon));
        }
    }

    public int Grants { get; private set; }

    public int Loans { get; private set; }

    public int Fences { get; private set; }

    public void Step(int what, int arg)
    {
        var host = _hosts[arg % _hosts.Length];
        _now += what % 7 == 0 ? 1 + (arg % 40) : 0.1;
        switch (what)
        {
            case < 38:
                for (var n = 0; n < 4; n++)
                    Deliver(arg / 7 * (n + 1), keep: (arg + n) % 5 == 0);
                Write();
                break;
            case < 42:
                Lose(arg);
                break;
            case < 62:
                if (host.Up)
                    Allocate(host, arg);
                break;
            case < 72:
                if (host.Up)
                    Free(host, arg);
                break;
            case < 82:
                if (host.Up)
                    Surrender(host);
                break;
            case < 90:
                host.Forgive(_now);
                if (host.Up)
                    Compare(host);
                break;
            case < 93:
                if (arg % 3 == 0)
                    CloseOffersAfterRestart();
                break;
            case < 96:
                host.Stop();
                break;
            case < 98:
                if (!host.Up)
                    Forget(host);
                break;
            default:
                Return(host);
                break;
        }

        Check();
    }

    /// <summary>Stops new requests, delivers messages reliably and asserts that all hosts converge.</summary>
    public void Settle()
    {
        _wire.Clear();
        CloseOffersAfterRestart();
        foreach (var host in _hosts)
            Return(host);
        for (var round = 0; round < 4; round++)
        {
            _now += 100;
            foreach (var host in _hosts)
            {
                host.Forgive(_now);
                (host.Entry, host.Version) = (Catalogue(), _version);
                Compare(host);
            }

            while (_wire.Count > 0)
            {
                Deliver(0, keep: false);
                Write();
            }

            Check();
        }

        foreach (var host in _hosts)
        {
            Assert.Equal(_registry.GetClaims(host.Id), host.State.Blocks.Select(b => new Claim(b.Key, b.Value.Epoch)));
            foreach (var (block, own) in host.State.Blocks)
                Assert.Equal(_registry.Loans.Keys.Where(a => block.Contains(a) && !block.IsSingle), own.Lent.Keys);
        }
    }

    /// <summary>Asserts that no host can allocate an address that another host can allocate or is using.</summary>
    private void Check()
    {
        var owner = new Dictionary<Ip, HostId>();
        foreach (var host in _hosts.Where(h => !h.Forgotten))
        {
            foreach (var (block, own) in host.State.Blocks)
            {
                for (var ip = block.First; ip <= block.Last; ip = ip.Offset(1))
                {
                    if (!own.Lent.ContainsKey(ip))
                    {
                        Assert.True(
                            owner.TryAdd(ip, host.Id),
                            $"{ip} can be allocated by both {host.Id} and {owner.GetValueOrDefault(ip)}"
                        );
                    }
                }
            }

            var held = host.State.Holders.SelectMany(h => h.Value.Addresses).ToList();
            Assert.Equal(held.Count, held.Distinct().Count());
        }
    }

    private void Allocate(HostModel host, int arg)
    {
        host.Forgive(_now);
        Ip? wanted = arg % 3 == 0 ? I("10.1.0.0").Offset((ulong)(2 + (arg / 3 % 12))) : null;
        var isScarce = host.Entry is { } entry && FreeBlocks.AreExhausted(Spec.Subnets[0], entry);
        var allocate = new AllocateAddresses(
            Stamp(host),
            Endpoint(1 + (arg % 50)),
            $"e{arg % 50}",
            RequestedAddresses.OnePerFamily(wanted, null),
            [],
            isScarce ? [Spec.Subnets[0].Prefix] : [],
            Rest
        )
        {
            Lendable = isScarce ? LoanCandidates.Find(Spec.Subnets[0], host.Entry!, host.Id, _ => true, arg) : [],
        };
        if (AddressSelector.FindBlockToClaim(allocate, host.State) is not { } need)
        {
            host.Try(allocate);
            return;
        }

        var id = ++_claims;
        host.Claims[id] = _now;
        var seen = host.State.LastEpoch;
        Say(null, () => Claim(host, id, need, seen));
    }

    private void Claim(HostModel host, int id, BlockNeed need, long seen)
    {
        if (!_registered.Contains(host.Id))
            return;
        var claim = new ClaimBlock(Stamp(host), need.Subnet, need.RequestedAddress, Rest, seen);
        if (_registry.FindLender(claim) is { } lender)
            Offer(claim, host, id, _hosts.Single(h => h.Id == lender));
        else if (Registry(claim))
            _decided.Add((claim, host, id));
    }

    /// <summary>Commits the pending decisions as one write and responds only after all have been applied.</summary>
    private void Write()
    {
        foreach (var (claim, asker, id) in _decided)
            Grant(claim, asker, id);
        _decided.Clear();
    }

    private void Grant(ClaimBlock claim, HostModel host, int id)
    {
        if (_registry.FindGrant(claim) is not { } granted)
            return;
        Grants++;
        Say(host, () =>
        {
            host.Forgive(_now);
            if (!host.Claims.Remove(id))
                return;
            host.Do(new ReceiveBlock(Stamp(host), granted.Block, granted.Epoch));
            Compare(host);
        });
    }

    private void Offer(ClaimBlock claim, HostModel asker, int id, HostModel lender)
    {
        if (!Registry(new OfferAddress(Stamp(asker), claim)))
            return;
        var loan = _registry.Loans[claim.RequestedAddress!.Value];
        _asked[loan.Epoch] = (claim, asker, id);
        Say(lender, () =>
        {
            var agreed = lender.Try(new LendOutAddress(Stamp(lender), loan.Address, loan.To, loan.Epoch, []));
            Compare(lender);
            Say(null, () => Answered(loan, agreed));
        });
    }

    private void Answered(Loan loan, bool agreed)
    {
        if (!_asked.Remove(loan.Epoch, out var asked))
            return; // late or duplicate response
        if (!agreed)
            Registry(new ReturnAddress(At(_now), loan.Address, loan.Epoch));
        else if (Registry(new LendAddress(At(_now), loan.Address, loan.Epoch)))
            _decided.Add(asked);
        Loans += agreed ? 1 : 0;
    }

    private void Free(HostModel host, int arg)
    {
        if (!host.State.Holders.IsEmpty)
        {
            host.Do(
                new ReleaseAddresses(
                    Stamp(host),
                    host.State.Holders.Keys.Order().ElementAt(arg % host.State.Holders.Count)
                )
            );
        }
    }

    private void Surrender(HostModel host)
    {
        ImmutableArray<Prefix> gone =
            host.Entry is { } entry && FreeBlocks.AreExhausted(Spec.Subnets[0], entry) ? [Spec.Subnets[0].Prefix] : [];
        var surrendered = host.Do(new SurrenderIdle(Stamp(host), [.. host.State.Blocks.Keys], Rest, gone))
            .OfType<BlockSurrendered>();
        Release(host, [.. surrendered.Select(s => new Claim(s.Block, s.Epoch))]);
    }

    private void Compare(HostModel host)
    {
        if (host.Entry is not { } entry)
            return;
        var doubtful = host.Compared.GetBlocksToCheck(host.State, entry);
        AssertNothingIsMissed(host, entry, doubtful);
        host.Compared = ComparedBlocks.Create(host.Id, host.State, entry, doubtful);
        foreach (var command in BlockCheck.GetCommands(Stamp(host), host.State, entry, doubtful))
            Fences += host.Do(command).OfType<BlockLost>().Count();
        if (host.Claims.Count == 0)
            Release(host, BlockCheck.FindOrphanedClaims(host.Id, host.State, entry, doubtful));
    }

    private void AssertNothingIsMissed(HostModel host, CatalogueEntry entry, IEnumerable<Prefix> doubtful)
    {
        var all = host.State.Blocks.Keys.Union(entry.Blocks.Keys).Order().ToList();
        Assert.Equal(
            BlockCheck.GetCommands(Stamp(host), host.State, entry, all).AsEnumerable(),
            BlockCheck.GetCommands(Stamp(host), host.State, entry, doubtful)
        );
        Assert.Equal(
            BlockCheck.FindOrphanedClaims(host.Id, host.State, entry, all).AsEnumerable(),
            BlockCheck.FindOrphanedClaims(host.Id, host.State, entry, doubtful)
        );
    }

    private void Release(HostModel host, ImmutableArray<Claim> claims)
    {
        if (!claims.IsEmpty)
            Say(null, () => Registry(new ReleaseBlocks(Stamp(host), claims)));
    }

    private void CloseOffersAfterRestart()
    {
        _asked.Clear();
        Registry(new CloseOffers(At(_now)));
    }

    private void Forget(HostModel host)
    {
        host.Forgotten = true;
        _registered.Remove(host.Id);
        Registry(new TakeBlocks(At(_now, Host('f')), host.Id));
    }

    /// <summary>
    /// Restarts a host. A forgotten host must register first; one that was only down does not need the registry.
    /// </summary>
    private void Return(HostModel host)
    {
        if (host.Up)
            return;
        host.Up = true;
        if (!host.Forgotten)
            return;
        host.Forgotten = false;
        _registered.Add(host.Id);
        (host.Entry, host.Version) = (Catalogue(), _version);
        Compare(host);
    }

    private void Deliver(int arg, bool keep)
    {
        if (_wire.Count == 0)
            return;
        var n = arg % _wire.Count;
        var (to, deliver) = _wire[n];
        if (!keep)
            _wire.RemoveAt(n);
        if (to is null or { Up: true })
            deliver();
    }

    private void Lose(int arg)
    {
        if (_wire.Count > 0)
            _wire.RemoveAt(arg % _wire.Count);
    }

    private void Say(HostModel? to, Action deliver) => _wire.Add((to, deliver));

    private bool Registry(NetworkCommand command)
    {
        if (NetworkDecider.Decide(command, _registry) is not Decision<NetworkEvent>.Accepted accepted)
            return false;
        foreach (var @event in accepted.Events)
        {
            Remember(@event);
            _registry = NetworkDecider.Evolve(_registry, @event);
            _version++;
        }

        if (accepted.Events.Length > 0)
            Publish();
        return true;
    }

    private void Remember(NetworkEvent @event)
    {
        var epoch = @event switch
        {
            BlockClaimed e => e.Epoch,
            BlockFenced e => e.Epoch,
            LoanOffered e => e.Epoch,
            AddressLent e when _registry.Loans[e.Address].Epoch != e.Epoch => e.Epoch,
            _ => 0,
        };
        Assert.True(
            epoch == 0 || (epoch > _registry.LastEpoch && _epochs.Add(epoch)),
            $"epoch {epoch} was reused or did not increase"
        );
    }

    /// <summary>Publishes the catalogue to only some hosts, so that each host misses versions.</summary>
    private void Publish()
    {
        var (entry, version) = (Catalogue(), _version);
        foreach (var host in _hosts.Where((_, n) => (_version + n) % 2 == 0))
        {
            Say(host, () =>
            {
                if (version < host.Version)
                    return;
                (host.Entry, host.Version) = (entry, version);
                Compare(host);
            });
        }
    }

    private CatalogueEntry Catalogue() => _registry.ToEntry();

    private Stamp Stamp(HostModel host) => At(_now, host.Id);
}
