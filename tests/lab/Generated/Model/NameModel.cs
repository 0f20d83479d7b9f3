using System.Net;
using System.Net.Sockets;

namespace IpvlanActors.Tests.Lab.Generated.Model;

/// <param name="Required">The addresses that the answer must contain.</param>
/// <param name="Permitted">The addresses that it may contain.</param>
internal sealed record Lookup(Party Client, string Name, List<IPAddress> Required, List<IPAddress> Permitted);

/// <summary>Predicts the IPv4 addresses of names, following dns.md and what Compose does on a single host.</summary>
internal sealed class NameModel(ProductModel model, IConditions conditions)
{
    /// <summary>The network of a Compose project's own bridge.</summary>
    public const string Bridge = "bridge";

    public static readonly string[] Aliases = ["web", "db"];

    public IEnumerable<Lookup> Predict() =>
        from client in model.Containers
        where conditions.AnswersQueries(client.Host) && !model.Outdated.Contains(client.Host)
        let networks = client.Networks.Where(n => model.Find(n)?.IsOn("dns") == true).ToList()
        where networks.Count > 0
        from alias in Aliases
        from lookup in Predict(client, alias, networks)
        where lookup.Required.Count > 0 || lookup.Name.EndsWith(".internal", StringComparison.Ordinal)
        select lookup;

    private IEnumerable<Lookup> Predict(Party client, string alias, List<string> networks)
    {
        foreach (var network in networks)
        {
            yield return Resolve(client, alias, network, $"{alias}.{network}.ipvland.internal");
            if (client.Project is not null)
                yield return Resolve(client, alias, network, $"{alias}.{network}");
        }

        var own = model.Containers.Find(c =>
            client.Project is not null && (c.Project, c.Host, c.Alias) == (client.Project, client.Host, alias)
        );
        if (own is not null && own.Networks.SequenceEqual([Bridge]))
        {
            yield return new(client, alias, GetAddresses([own], Bridge), GetAddresses([own], Bridge));
        }
        else if (
            !client.Networks.Contains(Bridge)
            && networks.Find(n => FindOwners(model.Containers.Concat(model.Ended), alias, n).Count > 0) is { } first
        )
        {
            yield return Resolve(client, alias, first, alias);
        }
    }

    /// <summary>
    /// An ended container may stay in the answer only while the client's host cannot know of its end.
    /// </summary>
    private Lookup Resolve(Party client, string alias, string network, string name)
    {
        var owners = FindOwners(model.Containers, alias, network);
        var ended = FindOwners(model.Ended, alias, network)
            .Where(c => !conditions.AreInSync(client.Host, conditions.IsOff(c.Host) ? client.Host : c.Host));
        var known = owners.FindAll(c => ProductModel.MustKnow(client, c, conditions));

        // Unless the name is a full one, the client's own project hides the others.
        if (
            client.Project is not null
            && !name.EndsWith(".internal", StringComparison.Ordinal)
            && owners.Concat(ended).Any(IsOwn)
        )
        {
            known = known.FindAll(IsOwn);
            if (known.Count > 0)
                (owners, ended) = (owners.FindAll(IsOwn), ended.Where(IsOwn));
        }

        // In an L2 network, the containers of a stale host are not ready, so those of other hosts hide them.
        if (model.Find(network) is { Mode: "l2" } && owners.Concat(ended).DistinctBy(c => c.Host).Count() > 1)
            known.RemoveAll(c => c.Host != client.Host && !conditions.AreInSync(client.Host, c.Host));

        return new(client, name, GetAddresses(known, network), GetAddresses(owners.Concat(ended), network));

        bool IsOwn(Party container) => container.Project == client.Project;
    }

    private static List<Party> FindOwners(IEnumerable<Party> containers, string alias, string network) =>
        [.. containers.Where(c => c.Alias == alias && c.Networks.Contains(network))];

    private static List<IPAddress> GetAddresses(IEnumerable<Party> containers, string network) =>
        [
            .. from container in containers
            from pair in container.Addresses
            where pair.Network == network && pair.Address.AddressFamily == AddressFamily.InterNetwork
            select pair.Address,
        ];
}
