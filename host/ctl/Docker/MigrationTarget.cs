using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Docker;

/// <summary>Checks, without changing anything, that ipvland will accept a migrated network and its addresses.</summary>
internal sealed class MigrationTarget(Session session)
{
    /// <summary>Stands for the name that the driver generates if Docker's name cannot be used.</summary>
    private const string GeneratedName = "docker-000000000000";

    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReadyInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Selects the ipvland network: a new one, or an equivalent one that another host has migrated.</summary>
    /// <param name="others">Docker's other networks.</param>
    /// <param name="findings">Receives the problems and notes.</param>
    /// <returns>The request that creates the Docker network.</returns>
    public async Task<DockerNetwork> Select(
        DockerNetwork docker,
        IReadOnlyList<MigratedContainer> containers,
        IEnumerable<DockerNetwork> others,
        NetworkTranslator findings
    )
    {
        var networks = await Get("v1/networks", c => c.IReadOnlyListNetworkSummary);
        var isNameFree =
            !networks.Any(n => n.Name == docker.Name || n.Id.StartsWith(docker.Name, StringComparison.Ordinal))
            && NetworkSpecReader.Read(new() { Name = docker.Name }).Spec is not null;
        var request = NetworkTranslator.ToRequest(docker, isNameFree ? docker.Name : GeneratedName);
        var (spec, refusals) = NetworkSpecReader.Read(request);
        findings.Problems.AddRange(refusals.Select(r => r.Text));
        if (spec is null)
            return docker;

        if (networks.FirstOrDefault(n => Overlaps(n.Subnets, spec)) is { } overlapping)
        {
            if (
                others.FirstOrDefault(n =>
                    n.Driver == docker.Driver && Overlaps(n.Pools.Select(p => p.Subnet), spec)
                ) is
                { } bound
            )
            {
                findings.Problems.Add(
                    $"Docker network {bound.Name} already uses these subnets with ipvland. Remove it with 'docker "
                        + $"network rm {bound.Name}', or connect the containers to it."
                );
            }

            return await SelectExisting(docker, request, overlapping.Id, containers, findings);
        }

        if ((await Get("v1/cluster", c => c.ClusterStatus)).Registry.Length == 0)
        {
            findings.Problems.Add(
                "the cluster's registry is unreachable. Check 'ipvlanctl cluster status', then retry."
            );
        }

        CheckReserved(spec, containers, findings);
        await Check(request.Name, new(ToContract(request), Make: true), findings);
        if (isNameFree)
            return WithName(docker, docker.Name);
        findings.Notes.Add($"the name {docker.Name} is not available in ipvland, so only Docker will use it");
        return docker;
    }

    /// <summary>Returns the parent of the ipvland network that a Docker network names, or null.</summary>
    public async Task<string?> FindParent(DockerNetwork docker) =>
        docker.GetOption(NetworkTranslator.NameOption) is { Length: > 0 } name
        && await Get($"v1/networks/{Session.Escape(name)}", c => c.NetworkDetail) is { Internal: false } network
        && ToRequest(network)
            .Options.Keys.Any(k => k == NetworkOptions.Parent.Key || NetworkOptions.ParentAt.MatchesName(k))
            ? network.Parent.Link
            : null;

    /// <summary>Waits while ipvland re-creates a VLAN parent that Docker deleted with the old network.</summary>
    public async Task WaitForParent(DockerNetwork docker)
    {
        var (name, started) = (docker.GetOption(NetworkTranslator.NameOption), Stopwatch.GetTimestamp());
        while (
            name.Length > 0
            && await SendCheck(name, null) is NodeCallError { Reasons: [{ Code: RefusalCodes.NetworkDegraded }, ..] }
            && Stopwatch.GetElapsedTime(started) < ReadyTimeout
        )
        {
            await Task.Delay(ReadyInterval);
        }
    }

    private async Task<DockerNetwork> SelectExisting(
        DockerNetwork docker,
        NetworkRequest request,
        string id,
        IReadOnlyList<MigratedContainer> containers,
        NetworkTranslator findings
    )
    {
        var detail = await Get($"v1/networks/{id}", c => c.NetworkDetail);
        // Hosts with Docker's driver divide a subnet by --ip-range. ipvland divides it into blocks instead.
        var spec = NetworkSpecReader.Read(request with { Ranges = [] }).Spec!;
        if (
            NetworkSpecReader.Read(ToRequest(detail)).Spec is not { } existing
            || !NetworkEquivalence.HasSameSubnets(spec, existing)
        )
        {
            findings.Problems.Add(
                $"the subnets of network {docker.Name} ({string.Join(", ", request.Subnets)}) overlap those of ipvland "
                    + $"network {detail.Name}, but are not the same. Change or remove that network."
            );
            return docker;
        }

        var parents = (docker.GetOption(NetworkOptions.Parent.Key), detail.Parent.Link);
        findings.Problems.AddRange(
            NetworkEquivalence
                .FindDifferences(request, spec, existing, parents)
                .Select(d =>
                    $"ipvland network {detail.Name} has the same subnets, but {d}. Change it with "
                    + "'ipvlanctl network update'."
                )
        );
        findings.Notes.Add($"the containers join the existing ipvland network {detail.Name}");
        if (request.Ranges.Except(detail.Subnets.Select(s => s.IpRange)).FirstOrDefault() is { } range)
        {
            findings.Notes.Add(
                $"--ip-range {range} no longer applies. New containers get addresses from {detail.Name}'s range"
            );
        }

        CheckReserved(existing, containers, findings);
        await Check(detail.Name, null, findings);
        var endpoints = await Get($"v1/directory/endpoints?network={id}", c => c.IReadOnlyListEndpointSummary);
        findings.Problems.AddRange(
            from container in containers
            where container.WasRunning
            from address in container.Settings.Addresses.All
            from holder in endpoints
            where holder.Addresses.Any(a => a.Split('/')[0] == address)
            select $"address {address} of container {container.Name} is in use by {holder.DisplayName} on host "
                + $"{holder.Host}. Change the address of one of them."
        );

        // Outside L2 the gateway is unused, so the existing network's applies.
        var shared = WithName(docker, detail.Name);
        if (existing.Mode == IpvlanMode.L2)
            return shared;
        shared.Options!.Remove(NetworkOptions.Gateway.Key);
        return shared with
        {
            IPAM = shared.IPAM! with { Config = [.. shared.Pools.Select(p => p with { Gateway = null })] },
        };
    }

    private static void CheckReserved(
        NetworkSpec spec,
        IEnumerable<MigratedContainer> containers,
        NetworkTranslator findings
    ) =>
        findings.Problems.AddRange(
            from container in containers
            from address in container.Settings.Addresses.All.Select(a => Ip.Parse(a))
            let reservation = spec.FindSubnet(address)?.DescribeReservation(address)
            where reservation is not null
            select $"address {address} of container {container.Name} is reserved for {reservation}. Change its address."
        );

    private async Task Check(string name, WantedNetwork? definition, NetworkTranslator findings)
    {
        var result = await SendCheck(name, definition);
        if (result is NodeCallError error)
            findings.Problems.AddRange(error.Reasons.Select(r => r.Text));
        else if (result is not NodeCallSuccess)
            throw new MigrationException(result);
    }

    private Task<NodeCallResult> SendCheck(string name, WantedNetwork? definition) =>
        session.SendWithProgress(
            HttpMethod.Post,
            $"v1/networks/{Session.Escape(name)}/check",
            JsonSerializer.SerializeToUtf8Bytes(new("") { Wish = definition }, ContractJson.Default.CheckRequest)
        );

    private async Task<T> Get<T>(string path, Func<ContractJson, JsonTypeInfo<T>> type) =>
        await session.Send(HttpMethod.Get, path) switch
        {
            NodeCallSuccess(var body) => Session.Read(body, type),
            var error => throw new MigrationException(error),
        };

    private static bool Overlaps(IEnumerable<string> subnets, NetworkSpec spec) =>
        subnets.Any(text => Prefix.TryParse(text, out var prefix) && spec.Subnets.Any(s => s.Prefix.Overlaps(prefix)));

    private static DockerNetwork WithName(DockerNetwork docker, string name) =>
        docker with
        {
            Options = new(docker.Options!) { [NetworkTranslator.NameOption] = name },
        };

    private static CreateNetworkRequest ToContract(NetworkRequest request) =>
        new(
            request.Name,
            request.Subnets,
            request.Gateways,
            request.Ranges,
            request.AuxAddresses.ToDictionary(),
            request.Internal,
            request.Ipv4,
            request.Options
        );

    private static NetworkRequest ToRequest(NetworkDetail network) =>
        new()
        {
            Name = network.Name,
            Subnets = [.. network.Subnets.Select(s => s.Subnet)],
            Gateways = [.. network.Subnets.Select(s => s.Gateway ?? "").Where(g => g.Length > 0).Distinct()],
            AuxAddresses = [.. network.Subnets.SelectMany(s => s.AuxAddresses)],
            Internal = network.Internal,
            Options = network.Options.ToImmutableSortedDictionary(StringComparer.Ordinal),
        };
}
