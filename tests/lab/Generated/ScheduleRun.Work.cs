using System.Net;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;
using static IpvlanActors.Tests.Lab.Generated.Model.NetworkPlan;

namespace IpvlanActors.Tests.Lab.Generated;

// The commands of users. Each changes the model only as far as its reply says.
internal sealed partial class ScheduleRun
{
    private const int MaxNetworks = 5;
    private const int MaxContainers = 9;
    private const string Skipped = "skipped";

    private static readonly string[] RefusalsOfFixedAddresses =
    [
        "address-in-use",
        "address-invalid",
        "address-on-other-host",
        "address-reserved",
        "host-unreachable",
    ];

    private readonly Dictionary<string, string> _modes = [];

    /// <summary>
    /// The failed changes of this round, which may take effect at any time, as "NETWORK OPTION=VALUE", a rule or a
    /// name.
    /// </summary>
    private readonly HashSet<string> _doubts = [];
    private readonly List<NetworkPlan> _doubtfulNetworks = [];
    private int _lastName;

    private async Task<string> Work(Step step, List<FaultyHost> hosts)
    {
        var (host, random) = (hosts[0], new Random(step.Number));
        if (step.Act == Act.Die)
            return await RemoveContainer(host, random, tellsDaemon: false);
        if (!host.Responds || host.Damage.Count > 0)
            return Skipped;
        return await (
            step.Act switch
            {
                Act.Create => Create(host, random, step.Number),
                Act.Update => Update(host, random),
                Act.RemoveNetwork => RemoveNetwork(host, random),
                Act.Join or Act.JoinAt => Join(host, random, isFixed: step.Act == Act.JoinAt),
                Act.Connect => Connect(host, random),
                Act.Remove => RemoveContainer(host, random, tellsDaemon: true),
                Act.Allow => Allow(host, random),
                Act.Disallow => _model.Rules.Count == 0
                    ? Task.FromResult(Skipped)
                    : ChangeRule(host, "rm", Pick(random, _model.Rules)),
                Act.Revoke => Revoke(host, random),
                Act.Bogus => RunInvalidCommand(host, random),
                Act.Noise => SendGarbage(host, hosts[^1], random),
                _ => Compose(host, step.Act, step.Number),
            }
        );
    }

    private async Task<string> Create(FaultyHost host, Random random, int number)
    {
        if (_model.Networks.Count >= MaxNetworks)
            return Skipped;
        var network = Draw(random, ++_lastName % 100, HasTraffic, _conditions.HasOldHosts, _modes);
        network.ChooseLink();
        AddServices(network, number);
        var result = await RunCommand(host, $"network create {network.Arguments}");
        (Acknowledge(host, result, AcknowledgedOperation.NetworkCreated) ? _model.Networks : _doubtfulNetworks).Add(
            network
        );
        return Describe(result);
    }

    /// <summary>Prefers the first network and its policy, so that changes of the same option meet.</summary>
    private async Task<string> Update(FaultyHost host, Random random)
    {
        if (_model.Networks.Count == 0)
            return Skipped;
        var network = Pick(random, _model.Networks[0], Pick(random, _model.Networks));
        var changes = network.GetChanges(HasTraffic).ToList();
        var (option, values) = Pick(random, changes[0], Pick(random, changes), Pick(random, changes));
        var value = Pick(random, values);
        var result = await Change(
            host,
            $"network update -o {option}={value} {network.Name}",
            $"{network.Name} {option}={value}"
        );
        if (result.ExitCode == Support.Ctl.Success)
            network.Options[option] = value;
        if (option == "host_access" && value == "off")
            _model.Machines.ForEach(m => m.Addresses.RemoveAll(a => a.Network == network.Name));
        if (result.ExitCode == Support.Ctl.Success && IsUndisturbed && !_conditions.HasOldHosts)
            await ApplyFilesThatAllowNothing(host, network);
        return Describe(result);
    }

    /// <summary>
    /// Prunes with a definition that omits the network's protection, and with another project's rules. The model stays
    /// the same, so the checks that follow fail if either opens a flow or removes anything.
    /// </summary>
    private async Task ApplyFilesThatAllowNothing(FaultyHost host, NetworkPlan network)
    {
        var file = $"{host.Daemon.Data}.apply.yaml";
        var definition = await host.Ctl.RunChecked($"network export {network.Name}");
        await File.WriteAllLinesAsync(
            file,
            definition.Split('\n').Where(line => line.Trim().Split(':')[0] is not ("policy" or "encrypted"))
        );
        await RunCommand(host, $"apply --prune -f {file}");
        await File.WriteAllTextAsync(file, "{name: other, allow: []}");
        await RunCommand(host, $"policy apply --prune -f {file}");
    }

    private async Task<string> RemoveNetwork(FaultyHost host, Random random)
    {
        if (_model.Networks.Count < 2 || Pick(random, _model.Networks) is not { Number: > 0 } network)
            return Skipped;
        var isInUse = _model.Containers.Exists(c => c.Networks.Contains(network.Name));
        // An ended container's endpoint may remain, and the removal needs every host that has used the network.
        var result = await RunCommand(host, $"network rm {network.Name}", code =>
            code == "network-in-use" || (code == "host-unreachable" && !IsUndisturbed)
        );
        if (!isInUse)
            _model.Networks.Remove(network);
        if (!isInUse && result.ExitCode != Support.Ctl.Success)
            _doubtfulNetworks.Add(network);
        if (isInUse && result.ExitCode == Support.Ctl.Success)
            Report(new("lost", $"{host.Name} removed {network.Name}, which has containers"));
        return Describe(result);
    }

    private Task<string> Allow(FaultyHost host, Random random)
    {
        if (_model.Networks.Count == 0)
            return Task.FromResult(Skipped);
        var network = Pick(
            random,
            _model.Networks.FindAll(n => n.IsClosed) is [_, ..] closed ? closed : _model.Networks
        ).Name;
        string[] own = [network, network, $"{network}/web", $"{network}/db", $"{network}/tier=front"];
        string[] others =
        [
            .. own,
            .. own,
            "any",
            Pick(random, _model.Networks).Name,
            .. _model.Machines.Where(m => m.Name == Party.Lan).SelectMany(m => m.Addresses).Select(a => $"{a.Address}"),
        ];
        var (one, other, port) = (
            Pick(random, own),
            Pick(random, others),
            Pick(random, "all", "all", "80/tcp", "5432/tcp", "80/udp")
        );
        return ChangeRule(host, "allow", random.Next(3) == 0 ? new(one, other, port) : new(other, one, port));
    }

    private async Task<string> ChangeRule(FaultyHost host, string verb, Rule rule)
    {
        var result = await Change(host, $"policy {verb} {rule}", $"{rule}");
        if (result.ExitCode == Support.Ctl.Success)
        {
            _model.Rules.Remove(rule);
            if (verb == "allow")
                _model.Rules.Add(rule);
        }

        return Describe(result);
    }

    private async Task<string> Join(FaultyHost host, Random random, bool isFixed)
    {
        if (_model.Networks.Count == 0 || _model.Containers.Count >= MaxContainers)
            return Skipped;
        var network = Pick(random, _model.Networks[0], Pick(random, _model.Networks));
        var container = await host.Lab.NewContainer();
        var party = new Party(container.Name, host.Name, container.Namespace.Path)
        {
            Alias = Pick(random, NameModel.Aliases),
            Tier = Pick(random, "front", "back"),
            PublishedPort = network.HasNat && random.Next(4) > 0 ? 8000 + ++_lastName : null,
        };
        var options =
            (isFixed && network.Number > 0 ? $" --ip 10.{100 + network.Number}.0.{random.Next(2, 62)}" : "")
            + (party.PublishedPort is { } port ? $" --publish {port}:80 --publish {port}:80/udp" : "");
        var result = await Attach(host, party, network, options, isFixed ? RefusalsOfFixedAddresses : []);
        if (result.ExitCode == Support.Ctl.Success)
            AddContainer(party);
        else
            await DeleteNamespace(host, container);
        return Describe(result);
    }

    private async Task<string> Connect(FaultyHost host, Random random)
    {
        if (
            FindOwnContainers(host).FindAll(c => c.Networks.Count() == 1) is not [_, ..] containers
            || Pick(random, containers) is not { } party
            || _model.Networks.FindAll(n => !party.Networks.Contains(n.Name)) is not [_, ..] networks
        )
        {
            return Skipped;
        }

        party.IsSettled = false;
        var result = await Attach(host, party, Pick(random, networks), " --ifname eth1", ["interface-exists"]);
        if (result.ExitCode != Support.Ctl.Success)
            await Delete(host, party); // The join may still complete.
        return Describe(result);
    }

    /// <param name="refusals">The codes with which the host may refuse these options.</param>
    private async Task<ShellResult> Attach(
        FaultyHost host,
        Party party,
        NetworkPlan network,
        string options,
        string[] refusals
    )
    {
        // A tiny network may have no free address, or only one that an absent host owns.
        var result = await RunCommand(
            host,
            $"endpoint join {network.Name} --netns {party.Space} --name {party.Name} "
                + $"--alias {party.Alias} --label tier={party.Tier}{options}",
            code => refusals.Contains(code) || (network.IsTiny && code is "addresses-exhausted" or "host-unreachable")
        );
        if (!Acknowledge(host, result, AcknowledgedOperation.EndpointJoined))
            return result;
        var endpoint = await host.Ctl.Endpoint(result.Out.Trim());
        party.Addresses.AddRange(endpoint.Addresses.Select(a => (network.Name, IPAddress.Parse(a.Split('/')[0]))));
        if (network.Services.Find(s => party.Addresses.Contains((network.Name, s.Address))) is { } service)
            Report(new("service", $"{service} was allocated to {party}"));
        return result;
    }

    private async Task<string> RemoveContainer(FaultyHost host, Random random, bool tellsDaemon)
    {
        if (FindOwnContainers(host) is not [_, ..] containers)
            return Skipped;
        var party = Pick(random, containers);
        foreach (var endpoint in tellsDaemon ? await host.Ctl.Endpoints() : [])
        {
            if (endpoint.Sandbox == party.Space)
            {
                Acknowledge(
                    host,
                    await RunCommand(host, $"endpoint rm {endpoint.Id}"),
                    AcknowledgedOperation.EndpointRemoved,
                    endpoint.Id
                );
            }
        }

        await Delete(host, party);
        return party.Name;
    }

    /// <summary>
    /// A profile stops working once it is revoked, however it is spelt, unless the command fails or warns. Every other
    /// profile has the connect role, and must not publish a port.
    /// </summary>
    private async Task<string> Revoke(FaultyHost host, Random random)
    {
        var name = $"billing{++_lastName}";
        var file = $"{host.Daemon.Data}.{name}";
        if (!IsCalm)
            return Skipped;
        var onlyConnects = _lastName % 2 == 0;
        var issue = $"access issue {name} --out {file}{(onlyConnects ? " --role connect" : "")}";
        var issued = await RunCommand(host, issue, code => code == "ca-key-missing");
        if (issued.ExitCode != Support.Ctl.Success)
            return Skipped;
        await Require("profile", Bound.Change, async () => await Works() ? null : $"the profile {name} does not work");
        if (onlyConnects)
        {
            var published = await RunWithProfile("endpoint join nowhere --netns /run/netns/nowhere --publish 8080:80");
            if (!published.Err.Contains("[forbidden]", StringComparison.Ordinal))
                Report(new("passed", $"{name} was not forbidden to publish a port: {Describe(published)}"));
        }

        var spelling = Pick(random, name, $"B{name[1..]}", $"{name}.ipvland");
        var result = await RunCommand(host, $"access revoke {spelling}");
        if (result.ExitCode == Support.Ctl.Success && !IsUnconfirmed(result) && await Works())
            Report(new("passed", $"{name} still works after {Describe(result)}"));
        return Describe(result);

        async Task<bool> Works() => (await RunWithProfile("network ls")).ExitCode == 0;

        Task<ShellResult> RunWithProfile(string command) =>
            host.Lab.Namespace.Run([host.Ctl.Program, "--profile", file, .. command.Split(' ')]);
    }

    private List<Party> FindOwnContainers(FaultyHost host) =>
        _model.Containers.FindAll(c => c.Host == host.Name && c.Project is null);

    private void AddContainer(Party party)
    {
        _model.Containers.Add(party);
        if (HasTraffic)
            _prober.Serve(party);
    }

    private void EndContainer(Party party)
    {
        _model.Containers.Remove(party);
        _model.Ended.Add(party);
        _prober.Close(party);
        _watch.Update(new FlowModel(_model, _conditions).Predict());
    }

    private Task Delete(FaultyHost host, Party party)
    {
        EndContainer(party);
        return DeleteNamespace(host, host.Lab.Containers.Single(c => c.Name == party.Name));
    }

    private static async Task DeleteNamespace(FaultyHost host, Container container)
    {
        await host.KeepInode(container.Namespace);
        await host.Lab.DeleteNamespace(container);
    }

    private bool Acknowledge(FaultyHost host, ShellResult result, AcknowledgedOperation operation, string? id = null)
    {
        if (result.ExitCode == Support.Ctl.Success)
            _recorder.Acknowledged.Add(new(host.Name, DateTimeOffset.UtcNow, operation, id ?? result.Out.Trim()));
        return result.ExitCode == Support.Ctl.Success;
    }

    private static string Describe(ShellResult result) =>
        $"'{string.Join(' ', result.Command.Split(' ').Skip(3))}': {result.ExitCode} "
        + result.Err.Trim().ReplaceLineEndings(" ");
}
