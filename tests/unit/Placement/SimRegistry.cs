using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>The registry's journal, or a catalogue published from it.</summary>
internal sealed record RegistryData(Guid Cluster, long Term, long Version)
{
    public static RegistryData Empty { get; } = new(default, 0, 0);

    /// <summary>The registered hosts, sorted by ID.</summary>
    public ImmutableArray<KnownMember> Members { get; private init; } = [];

    public ImmutableHashSet<HostId> Hosts { get; private init; } = [];

    public ImmutableHashSet<HostId> Retired { get; private init; } = [];

    /// <summary>One bit for each granted claim.</summary>
    public ulong Claims { get; init; }

    public bool IsRecovering { get; init; }

    public bool Has(HostId host) => Hosts.Contains(host);

    public RegistryData With(IEnumerable<KnownMember> added, IEnumerable<HostId> retired)
    {
        var gone = Retired.Union(retired);
        ImmutableArray<KnownMember> members =
        [
            .. Members.Union(added).Where(m => !gone.Contains(m.Host)).OrderBy(m => m.Host),
        ];
        return this with { Members = members, Hosts = [.. members.Select(m => m.Host)], Retired = gone };
    }
}

/// <summary>
/// Models when a registry trusts its journal, and whose reports a recovery waits for. The recovery simulation checks
/// how those reports are merged.
/// </summary>
internal sealed class SimRegistry(SimConnection self)
{
    private readonly Dictionary<HostId, (string Address, RegistryData Catalogue)> _reports = [];

    public bool IsStarted { get; private set; }

    public SimMachine Machine => self.Machine;

    public RegistryData Data => self.UsesDatabase ? self.World.Database.Data : Machine.Disk.Registry;

    /// <summary>Whether the registry would grant a claim now.</summary>
    public bool CanCommit =>
        IsStarted
        && !Data.IsRecovering
        && (self.UsesDatabase ? self.World.Database.Writer == this : self.Replica.CanCommit);

    public void Tick()
    {
        if (!IsStarted)
            IsStarted = Start();
        else if (!Data.IsRecovering)
            self.Daemon.Receive(Data);
    }

    /// <returns>Whether the host is accepted, or null if the request has failed.</returns>
    public bool? Register(SimDaemon host)
    {
        if (Data.Retired.Contains(host.Id))
            return null;
        var next = Data.Has(host.Id) ? Data : Data.With([new(host.Id, $"{host.Machine}", host.Machine.Address)], []);
        if (IsStale(host.Catalogue) && !next.IsRecovering)
            next = next with { IsRecovering = true };
        if (!Write(next))
            return null;
        if (Data.IsRecovering)
        {
            _reports[host.Id] = (host.Machine.Address, host.Catalogue);
            Recover();
            return false;
        }

        // A machine that lost its data replaces its earlier identity.
        foreach (var earlier in Data.Members.Where(m => m.Address == host.Machine.Address && m.Host != host.Id))
            Forget(earlier.Host);
        return host == self.Daemon || self.UsesDatabase || self.Daemon.StoreMembers(host.Id, Data) ? true : null;
    }

    public bool Claim(ulong claim) => !Data.IsRecovering && Write(Data with { Claims = Data.Claims | claim });

    public bool Remove(HostId host) => Write(Data.With([], [host]));

    public bool Forget(HostId host)
    {
        if (self.Roster.Primaries.ContainsKey(host) || !Remove(host))
            return false;
        self.Gossip.Down(m => m.Host == host);
        return true;
    }

    private bool IsStale(RegistryData catalogue) =>
        catalogue.Cluster == Data.Cluster && catalogue.Version > Data.Version;

    private bool Start()
    {
        if (self.UsesDatabase)
            self.World.Database = (Data, this);
        var (host, hasVoters) = (self.Daemon.Host, self.Leadership is not null);
        var known = (hasVoters ? null : host.Cluster) ?? ClusterMemory.Empty;
        var isCurrent =
            Data.Cluster != default && (known.Id == default || (known.Id == Data.Cluster && known.Term <= Data.Term));
        var next = isCurrent
            ? Data
            : Data with
            {
                Cluster = known.Id == default ? self.World.NewId() : known.Id,
                Term = known.Term + 1,
            };
        if ((host.MustConfirm && !hasVoters) || (known.Id != default && !isCurrent) || IsStale(self.Daemon.Catalogue))
            next = next with { IsRecovering = true };
        if (!Write(next))
            return false;
        self.World.Log(
            $"{Machine} runs the registry of term {Data.Term}{(Data.IsRecovering ? ", which recovers" : "")}"
        );
        return true;
    }

    private void Recover()
    {
        var merged = _reports
            .Values.Select(r => r.Catalogue)
            .Where(c => c.Cluster == Data.Cluster)
            .Aggregate(Data, (all, c) =>
                all.With(c.Members, c.Retired) with
                {
                    Claims = all.Claims | c.Claims,
                    Version = Math.Max(all.Version, c.Version),
                }
            );
        var isComplete =
            merged.Members.All(m => _reports.Values.Any(r => r.Address == m.Address))
            && self.Roster.Primaries.Keys.All(h => _reports.ContainsKey(h) || merged.Retired.Contains(h));
        if (Write(merged with { IsRecovering = !isComplete }) && isComplete)
        {
            _reports.Clear();
            self.World.Checker.OnRecovered(this);
        }
    }

    /// <summary>Commits a change. Without one, it only confirms that this registry may still write.</summary>
    private bool Write(RegistryData next)
    {
        if (ReferenceEquals(next, Data))
            return self.UsesDatabase ? self.World.Database.Writer == this : self.Replica.CanCommit;
        next = next with { Version = next.Version + 1 };
        if (!self.UsesDatabase)
            return self.Replica.Commit(next);
        if (self.World.Database.Writer == this)
            self.World.Database = (next, this);
        return self.World.Database.Writer == this;
    }
}
