using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Runtime.Health;

/// <summary>The hosts that store the registry's journal, as seen by this host.</summary>
/// <param name="Names">The names of all voters, sorted.</param>
/// <param name="Missing">The names of those that this host does not reach.</param>
public sealed record VoterSummary(ImmutableArray<string> Names, ImmutableArray<string> Missing)
{
    /// <summary>The names of the reachable voters whose disks hang or cannot be written.</summary>
    public ImmutableArray<string> Failed { get; private init; } = [];

    /// <summary>The name of the only voter that both others reach, or null.</summary>
    public string? Intermediary { get; private init; }

    /// <summary>How many more voters may fail. Negative if that many must return before the registry works.</summary>
    public int FailureTolerance =>
        Math.Min(
            Names.Length - Missing.Length - Failed.Length - ((Names.Length / 2) + 1),
            Intermediary is null ? Names.Length : 0
        );

    /// <summary>Returns the voters of a replicated journal, or null if it is not replicated.</summary>
    public static VoterSummary? OfGroup(IClusterModels models) =>
        models.View.Current.Host.Voters is { IsEmpty: false } voters ? Create(voters, models) : null;

    /// <summary>Returns the voters. The host of a journal that is not replicated is the only one.</summary>
    /// <param name="usesDatabase">Whether the journal is in PostgreSQL, whose availability ipvland cannot tell.</param>
    /// <returns>Null for a database, or if the registry's host is unknown.</returns>
    public static VoterSummary? Of(IClusterModels models, bool usesDatabase)
    {
        if (usesDatabase)
            return null;
        var cluster = models.Cluster.Current;
        var registry = cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host;
        return OfGroup(models) ?? (registry is { } host ? Create([host], models) : null);
    }

    /// <summary>Returns the only other voter that this voter reaches without the third's help, or null.</summary>
    public static HostId? FindOwnIntermediary(IClusterModels models)
    {
        var host = models.View.Current.Host;
        if (host.Voters.Length < VoterPolicy.GroupSize || !host.Voters.Any(v => v == host.Id))
            return null;
        var others = models
            .Cluster.Current.Members.Where(m => m is { IsSelf: false, Reachable: true, Rejection: null })
            .Where(m => host.Voters.Any(v => v == m.Host))
            .ToList();
        var independent = others.Where(m => !others.Exists(via => via.Address == m.Via)).Select(m => m.Host);
        return independent.Distinct().ToList() is [var only] ? only : null;
    }

    private static VoterSummary Create(ImmutableArray<HostId> voters, IClusterModels models)
    {
        var reachable = models
            .Cluster.Current.Members.Where(m => m is { Reachable: true, Status: not ("Exiting" or "Down") })
            .Select(m => m.Host)
            .Append(models.View.Current.Host.Id)
            .ToHashSet();
        return new(GetNames(voters), GetNames(voters.Where(v => !reachable.Contains(v))))
        {
            Failed = GetNames(voters.Where(v => reachable.Contains(v) && HasFailed(v))),
            Intermediary = GetNames(voters.Select(FindIntermediary).OfType<HostId>().Intersect(voters))
                .FirstOrDefault(),
        };

        HostId? FindIntermediary(HostId host) =>
            host == models.View.Current.Host.Id ? FindOwnIntermediary(models)
            : models.Directory.Current.FindFeed(host) is { } feed && DirectoryListing.IsCurrent(host, models)
                ? IntermediaryItem.Read(feed)
            : null;

        bool HasFailed(HostId host) => DiskConditions.GetState(host, models) is DiskState.Hung or DiskState.Unwritable;

        ImmutableArray<string> GetNames(IEnumerable<HostId> hosts) =>
            [.. hosts.Select(h => KnownMembers.GetName(h, models)).Order(StringComparer.Ordinal)];
    }
}
