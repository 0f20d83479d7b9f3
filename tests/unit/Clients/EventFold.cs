using IpvlanActors.Client;
using IpvlanActors.Client.Events;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>
/// The state that a service derives from typed events alone, as lines that can be compared with listings.
/// </summary>
internal sealed class EventFold
{
    private readonly Dictionary<string, string> _networks = [];
    private readonly Dictionary<(string Network, string Block), string> _blocks = [];
    private readonly Dictionary<(string Host, string Id), string> _endpoints = [];
    private readonly HashSet<string> _rules = [];
    private IReadOnlyList<string> _unlisted = [];

    public IEnumerable<string> Lines =>
        _networks
            .Values.Concat(_blocks.Values)
            .Where(line => !_unlisted.Contains(line.Split(' ')[1]))
            .Concat(_endpoints.Values)
            .Concat(_rules)
            .Order(StringComparer.Ordinal);

    public static IEnumerable<string> Describe(IEnumerable<object> items) =>
        items.Select(Describe).OfType<string>().Order(StringComparer.Ordinal);

    public static IEnumerable<string> Compare(string name, IEnumerable<string> actual, IEnumerable<string> listed) =>
        listed
            .Except(actual)
            .Select(line => $"{name} lacks {line}")
            .Concat(actual.Except(listed).Select(line => $"{name} has {line}"));

    public void Apply(IpvlanEvent change)
    {
        var id = change.NetworkId;
        switch (change)
        {
            case NetworkCreated e:
                _networks[id] = Describe(
                    new NetworkInfo
                    {
                        Id = id,
                        Name = e.Name,
                        Subnets = e.Subnets,
                    }
                )!;
                break;
            case NetworkUpdated e:
                _networks[id] = Describe(
                    new NetworkInfo
                    {
                        Id = id,
                        Name = e.Name,
                        Subnets = e.Subnets,
                    }
                )!;
                break;
            case NetworkRemoved or NetworkReplaced:
                _networks.Remove(id);
                _blocks.Keys.Where(key => key.Network == id).ToList().ForEach(key => _blocks.Remove(key));
                break;
            case BlockClaimed e:
                _blocks[(id, e.Block)] = Describe(
                    new BlockInfo
                    {
                        NetworkId = id,
                        Block = e.Block,
                        HostId = e.HostId,
                        Epoch = e.Epoch,
                    }
                )!;
                break;
            case BlockReleased e:
                _blocks.Remove((id, e.Block));
                break;
            case BlockFenced e:
                _blocks.Remove((id, e.Block));
                break;
            case ConflictsChanged e:
                _unlisted = e.UnlistedNetworkIds;
                break;
            case RulesChanged e:
                _rules.ExceptWith(Describe(e.Removed));
                _rules.UnionWith(Describe(e.Added));
                break;
            case HostForgotten e:
                _endpoints.Keys.Where(key => key.Host == e.HostId).ToList().ForEach(key => _endpoints.Remove(key));
                break;
            case EndpointRemoved e:
                _endpoints.Remove((e.HostId, e.EndpointId));
                break;
            case EndpointEvent e:
                _endpoints[(e.HostId, e.EndpointId)] = Describe(e.EndpointId, e.Name, e.Host, e.Addresses, e.State);
                break;
        }
    }

    private static string? Describe(object item) =>
        item switch
        {
            NetworkInfo n => $"network {n.Id} {n.Name} {string.Join(',', n.Subnets)}",
            BlockInfo b => $"block {b.NetworkId} {b.Block} {b.HostId} {b.Epoch}",
            EndpointInfo e => Describe(e.Id, e.Name, e.Host, e.Addresses, e.State),
            ClusterEndpoint e => Describe(e.Id, e.Name, e.Host, e.Addresses, e.State),
            PolicyRule r => $"rule {r.From} {r.To} {string.Join(',', r.Ports)} {r.As}",
            _ => null,
        };

    private static string Describe(string id, string name, string host, IEnumerable<string> addresses, string state) =>
        $"endpoint {id} {name} {host} {string.Join(',', addresses)} {(state == "joined" ? state : "not joined")}";
}
