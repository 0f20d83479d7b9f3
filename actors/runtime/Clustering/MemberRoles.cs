using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>What a member's roles say of it: which host it is, and whether the registry may run there.</summary>
public static class MemberRoles
{
    public const string Registry = "registry";

    public const string SqliteRegistry = "sqlite";
    public const string PostgresRegistry = "postgresql";

    internal const string ProtocolPrefix = "speaks-";
    internal const string StorePrefix = "store-";

    /// <summary>Marks a registry host whose version hands the registry over to a promoted member.</summary>
    internal const string HandsOver = "hands-over";

    private const string PromotedPrefix = "promoted-";

    /// <summary>
    /// Of what hosts say to each other. Raised when a host would misunderstand one with the number before, which then
    /// refuse each other; what is only added does not raise it.
    /// </summary>
    // 2: routes and catalogue as feeds; 3: what a host has seen goes in parts; 4: a claim does not say what its host
    // holds; 5: hosts tell of next hops alone
    private const int Protocol = 5;

    /// <summary>Of members that are no hosts.</summary>
    internal const string Service = ClientProtocol.ServiceRole;

    private const string HostPrefix = ClientProtocol.HostRole;

    public static string Host(HostId host) => HostPrefix + host;

    /// <summary>
    /// What must be the same on all members: the protocol's number, and where the registry's journal is.
    /// </summary>
    public static string Speaks(string registry) => ProtocolPrefix + ProtocolOf(registry);

    public static HostId? HostOf(Member member)
    {
        foreach (var role in member.Roles)
        {
            if (
                role.StartsWith(HostPrefix, StringComparison.Ordinal)
                && HostId.TryParse(role[HostPrefix.Length..], out var host)
            )
            {
                return host;
            }
        }

        return null;
    }

    /// <summary>
    /// Whoever speaks for each host: of several members that bear its id (one of them a copied data directory, or what
    /// is left of the host at another address) the oldest of those that can be reached, and so the same one for
    /// everybody.
    /// </summary>
    public static IReadOnlyDictionary<HostId, Member> Speakers(ClusterEvent.CurrentClusterState state)
    {
        var speakers = new Dictionary<HostId, Member>();
        foreach (var member in state.Members)
        {
            if (
                HostOf(member) is { } host
                && !state.Unreachable.Contains(member)
                && (!speakers.TryGetValue(host, out var other) || member.IsOlderThan(other))
            )
            {
                speakers[host] = member;
            }
        }

        return speakers;
    }

    /// <summary>
    /// The member that speaks for the host that this one claims to be; null: this one does, or nobody.
    /// </summary>
    public static Member? ElderOf(Member member, IReadOnlyDictionary<HostId, Member> speakers) =>
        HostOf(member) is { } host
        && speakers.TryGetValue(host, out var speaker)
        && speaker.UniqueAddress != member.UniqueAddress
        && speaker.IsOlderThan(member)
            ? speaker
            : null;

    /// <summary>
    /// The member that the registry runs on: the oldest of those that may have it, until it has left, and not the one
    /// with the lowest address, which is Akka's role leader. Null: it cannot be reached, or there is none.
    /// </summary>
    public static Member? RegistryOf(ClusterEvent.CurrentClusterState state)
    {
        Member? oldest = null;
        foreach (var member in state.Members)
        {
            if (
                member.HasRole(Registry)
                && member.Status is MemberStatus.Up or MemberStatus.Leaving
                && (oldest is null || member.IsOlderThan(oldest))
            )
            {
                oldest = member;
            }
        }

        return oldest is null || state.Unreachable.Contains(oldest) ? null : oldest;
    }

    /// <summary>
    /// Of a member on which the registry may run: which database its journal is in. Empty: nobody knows.
    /// </summary>
    internal static Config WithStore(Config config, string store)
    {
        if (store.Length == 0)
            return config;
        var roles = config.GetStringList("akka.cluster.roles").Append(StorePrefix + store);
        return ConfigurationFactory
            .ParseString($"akka.cluster.roles = [{string.Join(", ", roles.Select(r => $"\"{r}\""))}]")
            .WithFallback(config);
    }

    internal static bool MustMatch(string role) =>
        role.StartsWith(ProtocolPrefix, StringComparison.Ordinal)
        || role.StartsWith(StorePrefix, StringComparison.Ordinal);

    internal static string Promoted(Promotion promotion) =>
        PromotedPrefix + promotion.Term.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the promotion that a member advertises, or null if it has none.</summary>
    internal static Promotion? PromotionOf(Member member) =>
        member.Roles.FirstOrDefault(r => r.StartsWith(PromotedPrefix, StringComparison.Ordinal)) is { } role
        && long.TryParse(role.AsSpan(PromotedPrefix.Length), CultureInfo.InvariantCulture, out var term)
        && HostOf(member) is { } host
            ? new(host, term)
            : null;

    internal static string ProtocolOf(string registry) => $"{Protocol}-{registry}";
}

/// <summary>Finds hosts among the members that are not known to be out of reach.</summary>
internal sealed class ClusterDirectory(ActorSystem system) : IHostDirectory
{
    public IEnumerable<HostId> Members => MemberRoles.Speakers(Cluster.Get(system).State).Keys;

    public ICanTell? Find(HostId host)
    {
        var member = MemberRoles.Speakers(Cluster.Get(system).State).GetValueOrDefault(host);
        return member is null ? null : system.ActorSelection(member.Address + "/user/" + ClusterNodeActor.Name);
    }

    /// <summary>
    /// A host that must be confirmed waits for every other member of its id to be gone, since that one may be cut off
    /// and give out addresses; any other host only for one that has been here longer and can be reached.
    /// </summary>
    public Address? OtherOf(HostId host, Address asker, bool mustConfirm)
    {
        var (state, at) = (Cluster.Get(system).State, Global(asker));
        var self = state.Members.FirstOrDefault(m => m.Address == at);
        return mustConfirm
                ? state.Members.FirstOrDefault(m => MemberRoles.HostOf(m) == host && m.Address != at)?.Address
            : self is null ? null
            : MemberRoles.ElderOf(self, MemberRoles.Speakers(state))?.Address;
    }

    public PeerCertificate? CertificateOf(Address address) =>
        address.HasGlobalScope ? PeerCertificates.Of(system)?.HostAt(address) : null;

    public bool DownLost(HostId host, Address? but = null)
    {
        var cluster = Cluster.Get(system);
        var now = but is null ? null : Global(but);
        var lost = cluster
            .State.Unreachable.Where(m =>
                MemberRoles.HostOf(m) == host && m.Address != now && m.Status != MemberStatus.Down
            )
            .ToList();
        lost.ForEach(m => cluster.Down(m.Address));
        return lost.Count > 0;
    }

    private Address Global(Address address) => address.HasGlobalScope ? address : Cluster.Get(system).SelfAddress;
}
