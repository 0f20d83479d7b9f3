using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Combines the members' lists of their own agents. An agent is reachable while any member lists it. After that it
/// stays in the table as unreachable, as an Akka member would, unless it announced that it was stopping.
/// </summary>
internal sealed class AgentTable
{
    private Dictionary<Address, Peer> _agents = [];

    public IReadOnlyCollection<Peer> Agents => _agents.Values;

    /// <param name="listed">The agents that reachable members currently list.</param>
    /// <param name="isExpected">Whether to keep an agent that no member lists.</param>
    /// <returns>Whether the table changed.</returns>
    public bool Update(IEnumerable<Peer> listed, Func<Peer, bool> isExpected)
    {
        var next = _agents.Values.Where(isExpected).ToDictionary(a => a.Address, a => a with { IsReachable = false });
        foreach (var instances in listed.GroupBy(a => a.Address))
        {
            var stopped = instances.Where(a => !a.IsStaying).Select(a => a.Id).ToList();
            if (instances.Where(a => !stopped.Contains(a.Id)).MaxBy(a => a.Order) is { } newest)
                next[instances.Key] = newest;
            else
                next.Remove(instances.Key);
        }

        var hasChanged = next.Count != _agents.Count || next.Any(a => _agents.GetValueOrDefault(a.Key) != a.Value);
        _agents = next;
        return hasChanged;
    }

    public void Remove(Address agent) => _agents.Remove(agent);
}
