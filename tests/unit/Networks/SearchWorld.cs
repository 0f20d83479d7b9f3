using System.Collections.Immutable;
using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>
/// Simulates hosts that start and stop on a network that drops and delays messages. Production code makes all
/// membership decisions. Akka is modelled by one rule: a join request succeeds if it reaches a member.
/// </summary>
internal sealed class SearchWorld
{
    private const int StepsPerTick = 5;
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    private readonly Random _random;
    private readonly Host[] _hosts;
    private readonly List<(int At, int To, Action<Host> Do)> _inFlight = [];
    private int _memberships;
    private int _now;

    public SearchWorld(int hosts, int seed)
    {
        _random = new(seed);
        _hosts = [.. Enumerable.Range(0, hosts).Select(n => new Host(n, new(new Guid(n + 1, 0, 0, new byte[8]))))];
    }

    /// <summary>The probability that a message is dropped.</summary>
    public double Loss { get; set; }

    /// <summary>A description of the violated invariant, or null if all invariants hold.</summary>
    public string? Violation { get; private set; }

    public int FormedCount => _memberships;

    public bool HasConverged => _hosts.All(h => h.Membership > 0 && h.Membership == _hosts[0].Membership);

    private TimeSpan Now => _now * Step;

    public void Start(int host)
    {
        if (!_hosts[host].IsUp)
        {
            (_hosts[host].IsUp, _hosts[host].UpSince) = (true, Now);
            (_hosts[host].Search, _hosts[host].Membership) = (new(Now), 0);
        }
    }

    public void Stop(int host) => (_hosts[host].IsUp, _hosts[host].Membership) = (false, 0);

    public void Run(TimeSpan time, double churnRate)
    {
        for (var end = Now + time; Now < end && Violation is null; _now++)
        {
            if (_random.NextDouble() < churnRate)
            {
                var host = _random.Next(_hosts.Length);
                if (_hosts[host].IsUp)
                    Stop(host);
                else
                    Start(host);
            }

            var due = _inFlight.Where(w => w.At <= _now).ToList();
            _inFlight.RemoveAll(w => w.At <= _now);
            foreach (var (_, to, @do) in due.Where(d => _hosts[d.To].IsUp))
                @do(_hosts[to]);
            foreach (var host in _hosts.Where(h => h.IsUp && (_now + h.Number) % StepsPerTick == 0))
                Tick(host);
        }
    }

    private void Tick(Host host)
    {
        if (host.Membership == 0)
        {
            var input = CreateInput(host);
            host.Search = host.Search.CastVote(input, Now);
            var step = host.Search.Next(input, Now);
            if (step.ShouldForm)
                Form(host);
            else if (step.Join is { } address)
                Send(int.Parse(address, CultureInfo.InvariantCulture), member => Admit(member, host));
        }

        foreach (var other in _hosts.Where(o => o != host && (host.Membership == 0 || o.Membership != host.Membership)))
            ExchangeReports(host, other.Number, Now);
    }

    private void ExchangeReports(Host host, int other, TimeSpan requestedAt)
    {
        var report = CreateReport(host);
        Send(other, o =>
        {
            OnReport(o, host.Number, report, requestedAt: null);
            var reply = CreateReport(o);
            Send(host.Number, h => OnReport(h, other, reply, requestedAt));
        });
    }

    private void OnReport(Host host, int from, MembershipReport report, TimeSpan? requestedAt)
    {
        if (host.Membership == 0)
        {
            host.Search = host
                .Search.RecordReport($"{from}", report, requestedAt, Now)
                .CastVote(CreateInput(host), Now);
        }
        else if (
            report.IsMember
            && report.OldestMember != CreateReport(host).OldestMember
            && CreateReport(host).ShouldYieldTo(report)
        )
        {
            (host.Membership, host.Search) = (0, new(Now)); // restart the cluster connection
        }
    }

    private void Form(Host host)
    {
        var majority = _hosts
            .Where(h => h.Membership > 0)
            .GroupBy(h => h.Membership)
            .FirstOrDefault(m => m.Count() > _hosts.Length / 2);
        if (majority is not null)
        {
            Violation =
                $"at {Now} host {host.Number} formed a new cluster although hosts "
                + $"{string.Join(", ", majority.Select(h => h.Number))} already had a quorum";
        }

        host.Membership = ++_memberships;
    }

    private static void Admit(Host member, Host host)
    {
        if (member.Membership > 0 && host is { IsUp: true, Membership: 0 })
        {
            host.Membership = member.Membership;
        }
    }

    private void Send(int to, Action<Host> @do)
    {
        if (_random.NextDouble() >= Loss)
            _inFlight.Add((_now + 1 + _random.Next(Loss > 0 ? 12 : 2), to, @do));
    }

    private SearchInput CreateInput(Host host) =>
        new(CreateReport(host), [.. _hosts.Where(h => h != host).Select(h => $"{h.Number}")], MayForm: true)
        {
            TieBreaker = _hosts[0].Id,
            AcceptingSince = _hosts
                .Where(h => h != host)
                .ToImmutableDictionary(h => $"{h.Number}", h => h.IsUp ? h.UpSince : default(TimeSpan?)),
        };

    private MembershipReport CreateReport(Host host)
    {
        var members = _hosts.Where(h => host.Membership > 0 && h.Membership == host.Membership).ToList();
        return new(host.Id, new(1, 0, 0, new byte[8]), 1, 7)
        {
            KnownHosts = [.. _hosts.Select(h => h.Id)],
            ReachableCount = members.Count,
            Registry = members.Exists(m => m.Number == 0) ? _hosts[0].Id : default,
            OldestMember = members.Count > 0 ? $"{host.Membership}" : "",
            Vote = host.Search.GetVote(Now),
        };
    }

    private sealed class Host(int number, HostId id)
    {
        public int Number { get; } = number;

        public HostId Id { get; } = id;

        public bool IsUp { get; set; }

        public TimeSpan UpSince { get; set; }

        /// <summary>The number of the cluster that this host has formed or joined, or 0 if it is in none.</summary>
        public int Membership { get; set; }

        public ClusterSearch Search { get; set; } = new(TimeSpan.Zero);
    }
}
