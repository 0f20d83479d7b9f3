using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>An actor system in the cluster: an Akka.Cluster member, or an agent that is attached to members.</summary>
/// <param name="Roles">The peer's <see cref="MemberRoles"/>, sorted and space-separated.</param>
/// <param name="Order">Lower for older peers: a member's rank by age, or an agent's start in Unix milliseconds.</param>
public sealed record Peer(UniqueAddress Id, string Roles, long Order)
{
    public string Roles { get; } = Roles;

    /// <summary>The host ID, or null for a client application.</summary>
    public HostId? Host { get; } = MemberRoles.GetHostId(Roles.Split(' '));

    /// <summary>The version of ipvland, or null if the peer advertises none.</summary>
    public Version? Version { get; } = MemberRoles.GetVersion(Roles.Split(' '));

    public MemberStatus Status { get; init; } = MemberStatus.Up;

    public bool IsReachable { get; init; } = true;

    public bool IsAgent { get; init; }

    public Address Address => Id.Address;

    /// <summary>Whether the peer is joining or has joined, and is not on its way out.</summary>
    public bool IsStaying => Status is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up;

    public bool IsOutdated => Host is not null && HostVersions.IsOutdated(Version);

    public static Peer From(Member member, long order) =>
        new(member.UniqueAddress, string.Join(' ', member.Roles.Order(StringComparer.Ordinal)), order)
        {
            Status = member.Status,
        };

    public bool HasRole(string role)
    {
        foreach (var range in Roles.AsSpan().Split(' '))
        {
            if (Roles.AsSpan(range).SequenceEqual(role))
                return true;
        }

        return false;
    }

    public bool IsOlderThan(Peer other) => (Order, Id.Uid).CompareTo((other.Order, other.Id.Uid)) < 0;
}
