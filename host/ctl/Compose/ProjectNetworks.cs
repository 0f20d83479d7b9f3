using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Ctl.Commands;
using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Ctl.Compose;

/// <summary>Creates a project's bridge networks in the cluster, and the engine's networks that lead to them.</summary>
internal sealed class ProjectNetworks(Session session, ComposeEngine engine, ServicePlacement placement)
{
    private const string OwnerLabel = ComposeHosts.OwnerLabel;

    /// <summary>The label of the engine's network with the cluster network's ID.</summary>
    private const string IdLabel = "ipvland.network";

    private const string PlainUpGuard = $"{ComposeHosts.GuardLabel}={ComposeHosts.GuardText}";

    private const int MaxAttempts = 50;
    private const int MaxRetryMilliseconds = 400;

    private static readonly string[] RaceCodes =
    [
        RefusalCodes.NetworkExists,
        RefusalCodes.SubnetTaken,
        RefusalCodes.NetworkDiffers,
        RefusalCodes.NotReady,
    ];

    private readonly List<CreateNetworkRequest> _definitions = [];
    private readonly List<string> _toConnect = [];

    private ComposeProject Project => placement.Project;

    /// <summary>The label that records that this host's engine has the network, and which containers it runs.</summary>
    private string UserLabel => ComposeHosts.GetLabel(Project.Name, placement.Self);

    private IEnumerable<ComposeNetwork> Managed => Project.Networks.Where(n => n.IsBridge || n.IsExternal);

    /// <summary>Returns the keys of the networks that are ipvland's, or will be.</summary>
    public async Task<HashSet<string>> FindShared()
    {
        var keys = new HashSet<string>();
        foreach (var network in Project.Networks)
        {
            if (
                network.IsBridge
                || IsOwnDriver(network.Driver)
                || (network.IsExternal && await Find(network.Name) is not null)
            )
            {
                keys.Add(network.Key);
            }
        }

        return keys;
    }

    /// <summary>Plans the changes without making any, and returns the reasons against them.</summary>
    public async Task<List<string>> Check(ComposeArguments arguments)
    {
        var errors = new List<string>();
        var used = Project.Services.Values.Where(s => !placement.IsElsewhere(s.Name)).SelectMany(s => s.Networks);
        var networks = Project.Networks.FindAll(n => n.IsBridge || (n.IsExternal && used.Contains(n.Key)));
        var inspected = Task.WhenAll(networks.Select(n => Inspect(n.Name)));
        if (!engine.IsPodman && networks.FindAll(n => n.IsBridge) is [_, ..] bridges)
        {
            var defaults = await BridgeOptions.ReadDefaults(engine);
            errors.AddRange(bridges.SelectMany(n => BridgeOptions.Check(defaults, n, placement, arguments)));
        }

        foreach (var (network, local) in networks.Zip(await inspected))
        {
            var cluster = await Find(network.Name);
            errors.AddRange(
                network.IsBridge ? CheckBridge(network, cluster, local) : CheckExternal(network.Name, cluster, local)
            );
            if (local is null)
                _toConnect.Add(network.Name);
        }

        return errors;
    }

    /// <summary>Describes each network that a rule names by its key, and so would not match.</summary>
    public async Task<List<string>> CheckRules(IEnumerable<RequestedRule> rules)
    {
        var named = rules
            .SelectMany(rule => new[] { rule.From, rule.To })
            .Select(end => end?.Split('/')[0])
            .ToHashSet();
        var errors = new List<string>();
        foreach (var network in Project.Networks.Where(n => n.Key != n.Name && named.Contains(n.Key)))
        {
            if (await Find(network.Key) is null)
                errors.Add($"x-allow: no network is called {network.Key}. Use its full name, {network.Name}.");
        }

        return errors;
    }

    /// <summary>Creates or updates the cluster's networks.</summary>
    public async Task Apply(RolloutReport rollout, bool isDryRun)
    {
        if (_definitions.Count == 0)
            return;
        var request = JsonSerializer.SerializeToUtf8Bytes(
            new(_definitions, DryRun: isDryRun),
            ContractJson.Default.ApplyRequest
        );
        var reply = Session.Read(await Change(HttpMethod.Post, "v1/apply", request), c => c.ApplyReply);
        if (isDryRun)
            return;
        reply.Warnings.ToList().ForEach(session.WriteNote);
        foreach (var network in reply.Networks.Where(n => n.Action == "update"))
        {
            rollout.Add(reply.PendingHosts, network.Changes);
            foreach (var change in network.Changes)
            {
                session.WriteNote(
                    $"changed {change.Subject} of network {network.Name} to {change.After ?? "its default"}"
                );
            }
        }
    }

    /// <summary>Records this host's containers, and creates the networks that the engine lacks.</summary>
    public async Task Connect()
    {
        foreach (var same in Managed.GroupBy(n => n.Name))
        {
            if (await Find(same.Key) is { } network && (placement.IsExplicit || network.Labels.ContainsKey(OwnerLabel)))
                await RecordContainers(network, [.. same.Select(n => n.Key)]);
        }

        foreach (var name in _toConnect.Distinct())
        {
            var network = await Find(name) ?? throw ComposeException.Refuse($"network {name} was removed. Try again.");

            // With docker.auto-create, the daemon may create it first.
            string[] create = [.. GetCreateArguments(network), name];
            if (await engine.TryRead(create) is null && await Inspect(name) is null)
                await engine.Read(create);
        }
    }

    /// <summary>Removes the engine's unused networks, and those of the cluster that no other host has.</summary>
    public async Task Release()
    {
        foreach (var (name, isBridge) in Managed.Select(n => (n.Name, n.IsBridge)))
        {
            var local = isBridge ? await Inspect(name) : null;
            if (local is not null && (local.Id is null || await engine.TryRead("network", "rm", name) is null))
                continue;
            if (await Find(name) is not { } network)
                continue;
            await Update(network, new() { RemoveLabels = network.Labels.ContainsKey(UserLabel) ? [UserLabel] : null });
            if (
                !isBridge
                || !network.Labels.ContainsKey(OwnerLabel)
                || await Find(name) is not { } rest
                || rest.Labels.Keys.Any(key => key.StartsWith(NetworkUsers.GetLabel(""), StringComparison.Ordinal))
            )
            {
                continue;
            }
            var result = await session.SendWithProgress(HttpMethod.Delete, $"v1/networks/{network.Id}");
            if (result is not NodeCallError([{ Code: RefusalCodes.NetworkInUse or RefusalCodes.NetworkUnknown }, ..]))
                ComposeException.GetBody(result);
        }
    }

    /// <param name="keys">The project's keys for the network.</param>
    private Task RecordContainers(NetworkDetail network, List<string> keys)
    {
        var names = Project
            .Services.Values.Where(s => s.Networks.Intersect(keys).Any())
            .ToLookup(s => placement.IsElsewhere(s.Name), s => s.ContainerName ?? $"{Project.Name}-{s.Name}-");
        var previous = network.Labels.GetValueOrDefault(UserLabel);
        var value = ComposeHosts.Update(previous, names[false], names[true]);
        return value == previous
            ? Task.CompletedTask
            : Update(network, new() { Labels = new Dictionary<string, string> { [UserLabel] = value } });
    }

    private IEnumerable<string> CheckBridge(ComposeNetwork network, NetworkDetail? cluster, EngineNetwork? local)
    {
        var errors = new List<FileError>();
        var definition = Define(network, errors, isNew: local is null);
        foreach (var error in errors)
            yield return error.Text;
        var (name, subnets) = (network.Name, cluster?.Subnets.Select(s => s.Subnet).ToList() ?? []);
        var hasSubnets =
            !definition.Subnets!.Except(subnets).Any()
            && (!definition.Ipv6 || subnets.Exists(s => s.Contains(':', StringComparison.Ordinal)));
        if (cluster is null || cluster.Labels.GetValueOrDefault(OwnerLabel) == Project.Name)
        {
            _definitions.Add(definition);
        }
        else if (
            !CniConventions.IsNat(cluster.Options.GetValueOrDefault("nat"))
            || cluster.Internal != definition.Internal
            || !hasSubnets
            || definition.Options!.Count > 1
        )
        {
            yield return $"network {name} exists, and project {Project.Name} has not created it. Give yours another "
                + "name, or replace its settings with 'external: true'.";
        }

        if (local is not null && !IsOwnDriver(local.Driver))
        {
            yield return $"network {name} is a local {local.Driver} on this host. Run '{engine.Program} compose down' "
                + "once to remove it. That keeps named volumes.";
        }
        else if (local is not null && (cluster is null || (local.Id ?? cluster.Id) != cluster.Id || !hasSubnets))
        {
            yield return $"this host has an earlier definition of network {name}. Run 'ipvlanctl compose down' first. "
                + "That keeps named volumes.";
        }
    }

    private IEnumerable<string> CheckExternal(string name, NetworkDetail? cluster, EngineNetwork? local)
    {
        var isBridge = local?.Driver == "bridge";
        var create = cluster is null
            ? $" Create it for all hosts with 'ipvlanctl network create -o nat=on {name}'."
            : "";
        if (local is null && cluster is null)
        {
            yield return $"the external network {name} does not exist.{create}";
        }
        else if (isBridge && (placement.SpansHosts || cluster is not null))
        {
            yield return $"the external network {name} is a bridge that only this host has. Stop its containers, and "
                + $"run '{engine.Program} network rm {name}'.{create}";
        }
    }

    /// <summary>Converts a bridge's definition. The name of its interface means nothing to a NAT network.</summary>
    private CreateNetworkRequest Define(ComposeNetwork network, List<FileError> errors, bool isNew)
    {
        var definition = network.ReadDefinition(errors);
        var options = definition.Options!.Where(o => !BridgeOptions.IsUnrestricted(o)).ToDictionary();
        if (options.Remove($"{BridgeOptions.Prefix}name", out var link) && isNew)
            session.WriteNote($"the interface of network {network.Name} is called ipvnat-*, not {link}");
        options["nat"] = "on";
        return definition with
        {
            Options = options,
            Labels = new Dictionary<string, string>(definition.Labels!) { [OwnerLabel] = Project.Name },
        };
    }

    private List<string> GetCreateArguments(NetworkDetail network)
    {
        var subnets = network.Subnets.Select(s => s.Subnet).ToList();
        var usesDhcp = network.Options.GetValueOrDefault("addresses") == "dhcp";
        List<string> words = ["network", "create", $"--driver={engine.Driver}", $"--opt=network={network.Name}"];
        words.AddRange($"--label={IdLabel}={network.Id}", $"--label={PlainUpGuard}");
        words.AddRange(usesDhcp ? [] : subnets.Select(subnet => $"--subnet={subnet}"));
        words.AddRange(network.Internal ? ["--internal"] : []);
        if (engine.IsPodman)
            return words;
        if (usesDhcp)
            return [.. words, "--ipam-driver=null"];
        var isIpv6 = subnets.ConvertAll(subnet => subnet.Contains(':', StringComparison.Ordinal));
        words.AddRange($"--ipam-driver={engine.Driver}", $"--ipam-opt=network={network.Name}");
        words.AddRange(isIpv6.Contains(true) ? ["--ipv6"] : []);
        words.AddRange(isIpv6.Contains(false) ? [] : ["--ipv4=false"]);
        return words;
    }

    private bool IsOwnDriver(string driver) => DockerApi.GetPluginName(driver) == engine.Driver;

    private async Task Update(NetworkDetail network, UpdateNetworkRequest change)
    {
        if (change is { Labels: null, RemoveLabels: null })
            return;
        var body = JsonSerializer.SerializeToUtf8Bytes(change, ContractJson.Default.UpdateNetworkRequest);
        await Change(HttpMethod.Patch, $"v1/networks/{network.Id}", body);
    }

    /// <summary>Repeats a request that has lost a race, because the other hosts run the same command.</summary>
    private async Task<byte[]> Change(HttpMethod method, string path, byte[] body)
    {
        for (var attempt = 1; ; attempt++)
        {
            var result = await session.SendWithProgress(method, path, body);
            var hasLost = result is NodeCallError(var reasons) && reasons.Any(r => RaceCodes.Contains(r.Code));
            if (!hasLost || attempt == MaxAttempts)
                return ComposeException.GetBody(result);
            await Task.Delay(Random.Shared.Next(MaxRetryMilliseconds));
        }
    }

    /// <summary>Returns the network with this name in ipvland or Docker, but none whose ID starts with it.</summary>
    private async Task<NetworkDetail?> Find(string name)
    {
        var result = await session.Send(HttpMethod.Get, $"v1/networks/{Session.Escape(name)}");
        if (result is NodeCallError([{ Code: RefusalCodes.NetworkUnknown or RefusalCodes.ReferenceAmbiguous }, ..]))
            return null;
        var network = Session.Read(ComposeException.GetBody(result), c => c.NetworkDetail);
        var isDockers =
            DockerOrigin.IsGenerated(network.Name) && !network.Id.StartsWith(name, StringComparison.Ordinal);
        return network.Name == name || isDockers ? network : null;
    }

    /// <summary>Podman's keys are Docker's in lower case. Both also accept the start of an ID.</summary>
    private async Task<EngineNetwork?> Inspect(string name) =>
        await engine.TryRead("network", "inspect", name) is { } json
        && JsonNode.Parse(json, new JsonNodeOptions { PropertyNameCaseInsensitive = true })![0] is { } network
        && (string?)network["name"] == name
            ? new((string)network["driver"]!, (string?)network["labels"]?[IdLabel])
            : null;

    /// <param name="Id">The cluster network that it was created for, or null if it has no such label.</param>
    private sealed record EngineNetwork(string Driver, string? Id);
}
