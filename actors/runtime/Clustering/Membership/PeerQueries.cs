using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Sends membership queries, and backs off from peers that reply late or not at all, so that searching hosts do not add
/// to an overload. Runs inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class PeerQueries(IActorContext context, Func<Address, MembershipQuestion> createQuery)
{
    /// <summary>Less than the actor's tick, so that the first retries are not delayed.</summary>
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(3);

    private readonly Dictionary<string, (int Unanswered, TimeSpan DueAt)> _schedule = [];

    /// <summary>Queries the peers that are due.</summary>
    public void Send(IEnumerable<string> addresses, TimeSpan now)
    {
        foreach (var address in addresses)
        {
            var isKnown = _schedule.TryGetValue(address, out var peer);
            if (now < peer.DueAt)
                continue;
            _schedule[address] = (peer.Unanswered + 1, now + Backoff.GetDelay(peer.Unanswered, MinDelay, MaxDelay));

            // The first release logs an error for each query, so check that the peer has a membership actor.
            context
                .ActorSelection($"{address}/user/{MembershipActor.Name}")
                .Tell(
                    isKnown && peer.Unanswered == 0 ? createQuery(Address.Parse(address)) : new Identify(address),
                    context.Self
                );
        }
    }

    /// <summary>Queries all missing hosts if there are few, and otherwise the seeds and one random host.</summary>
    public void SendToSome(List<string> missing, MembershipSettings settings, TimeSpan now) =>
        Send(
            missing.Count < settings.MaxMembers
                ? missing
                : settings
                    .Seeds.Intersect(missing)
                    .Take(SearchContacts.MaxSeeds)
                    .Append(missing[Random.Shared.Next(missing.Count)]),
            now
        );

    /// <summary>Records that a peer is up, and delays the next query by the time that its reply took.</summary>
    /// <param name="sentAt">When the query was sent, or null if the peer contacted this host.</param>
    public void OnReport(string address, TimeSpan? sentAt, TimeSpan now)
    {
        var roundTrip = now - (sentAt ?? now);
        _schedule[address] = (0, now + (roundTrip < MaxDelay ? roundTrip : MaxDelay));
    }
}
