using System.Net;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>A cluster and another machine on one segment. Network number N has 10.N.0.0/24 and fd0N::/64.</summary>
internal sealed class PolicyLab(LabCluster cluster) : IAsyncDisposable
{
    private readonly Dictionary<string, string[]> _subnets = [];
    private Netns _machine = null!;
    private bool _isL2;

    public LabHost[] Hosts => cluster.Hosts;

    public Matrix Matrix { get; } = new();

    public Party Machine { get; private set; } = null!;

    /// <summary>The host and the endpoint of each container.</summary>
    public Dictionary<Party, (LabHost Host, EndpointDetail Endpoint)> Endpoints { get; } = [];

    /// <param name="options">The options of the networks, without their parent.</param>
    /// <param name="networks">Each network's name, preceded by further options.</param>
    public static async Task<PolicyLab> Create(LabCluster cluster, string options, params string[] networks)
    {
        var lab = new PolicyLab(cluster) { _isL2 = options.Length == 0 };

        // In L2 mode, the machine shares the first network's subnets.
        string[] addresses = lab._isL2 ? ["10.1.0.250", "fd01::ffff:250"] : ["10.0.0.100", "fd00::100"];
        lab._machine = await cluster.AddRouter($"{addresses[0]}/24", $"{addresses[1]}/64");
        lab.Machine = lab.Matrix.Add(new("machine", null, [.. addresses.Select(IPAddress.Parse)]), lab._machine);
        await lab.AddLanRoutes(lab._machine);
        foreach (var network in networks)
        {
            var number = lab._subnets.Count + 1;
            var subnets = lab._subnets[network.Split(' ')[^1]] = [$"10.{number}.0.0/24", $"fd0{number}::/64"];
            await cluster.CreateNetwork(
                $"--subnet={subnets[0]} --subnet={subnets[1]} -o parent=eth0 -o address_probe=off {options} {network}"
            );
        }

        return lab;
    }

    /// <summary>Starts a container with the party's names, and returns the party with its addresses.</summary>
    public async Task<Party> Run(int host, Party party, string? ip = null, params string[] publish)
    {
        var container = await Hosts[host].NewContainer();
        var request = new JoinEndpointRequest(party.Network!, container.Namespace.Path, party.Name, ip)
        {
            Names = new() { Aliases = party.Aliases, Labels = party.Labels },
            Publish = publish,
        };
        var endpoint = await Hosts[host].Ctl.Post<EndpointDetail>("v1/endpoints", request);
        party = party with
        {
            Addresses = [.. endpoint.Addresses.Select(a => IPAddress.Parse(a.Split('/')[0]))],
            Subnets = _subnets.GetValueOrDefault(party.Network!, []),
        };
        Endpoints[party] = (Hosts[host], endpoint);
        await AddLanRoutes(container.Namespace);
        if (!_isL2)
        {
            await _machine.Ip(
                $"route replace {party.Addresses[0]} via 10.0.0.{host + 1}",
                $"route replace {party.Addresses[1]} via fd00::{host + 1}"
            );
        }
        return Matrix.Add(party, container.Namespace);
    }

    public Task<Party> Run(int host, string network, string name, params string[] publish) =>
        Run(host, new Party(name, network, []), null, publish);

    /// <summary>Replaces all rules.</summary>
    public Task SetRules(int host, IEnumerable<TypedRule> rules)
    {
        var request = new PolicyRequest([.. rules.Select(r => new RequestedRule(r.From, r.To, [r.Port]))], Prune: true);
        return Hosts[host].Ctl.Post<RuleChanges>("v1/policy/rules", request);
    }

    /// <summary>Removes everything, and asserts that no table remains on a host.</summary>
    public async ValueTask DisposeAsync()
    {
        Matrix.Dispose();
        await _machine.DisposeAsync();
        await cluster.Recover();
        await SetRules(0, []);
        await LabHost.Clear(Hosts);
        foreach (var host in Hosts)
        {
            await Eventually.Holds(
                async () =>
                    Xunit.Assert.DoesNotContain(
                        "ipvland_policy",
                        (await host.Namespace.Run("nft", "list", "tables")).Out,
                        StringComparison.Ordinal
                    ),
                seconds: 10,
                host
            );
        }
    }

    private Task AddLanRoutes(Netns space) =>
        _isL2 ? space.Ip("route add 10.0.0.0/8 dev eth0", "route add fd00::/8 dev eth0") : Task.CompletedTask;
}
