using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// The checks of the discovery sockets.
internal sealed partial class ScheduleRun
{
    private const string DiscoveryLabel = "traefik.enable";

    private async Task CheckDiscovery()
    {
        if (!_model.Networks.Exists(n => n.IsOn("discovery")))
            return;
        var working = Members.FindAll(_conditions.MustWork);
        Count("discovery listings", working.Count);
        Count("discovered containers", _model.Containers.Count(c => c.IsLabelled));
        await Task.WhenAll(working.Select(host => Require("discovery", Bound.Change, () => CheckListing(host))));
    }

    /// <summary>A container may be missing, or listed after its end, only while the hosts are not in sync.</summary>
    private async Task<string?> CheckListing(FaultyHost host)
    {
        var networks = (await Discover(host, "networks")).Select(n => $"{n!["Name"]}").ToList();
        if (_model.Networks.Find(n => n.IsOn("discovery") != networks.Contains(n.Name)) is { } wrong)
            return $"{host.Name} lists [{string.Join(' ', networks)}], but {wrong.Name} has {wrong["discovery"]}";
        var listed = (
            from container in await Discover(host, "containers/json")
            select $"{container["Names"]![0]} {container["NetworkSettings"]!["Networks"]![Shared]?["IPAddress"]}"
        ).ToList();
        var required = Describe(_model.Containers.Where(IsInSync));
        var permitted = Describe(_model.Containers.Concat(_model.Ended.Where(c => !IsInSync(c))));
        return required.Except(listed).Select(c => $"{host.Name} does not list {c}").FirstOrDefault()
            ?? listed.Except(permitted).Select(c => $"{host.Name} wrongly lists {c}").FirstOrDefault();

        bool IsInSync(Party container) => _conditions.AreInSync(host.Name, container.Host);

        static IEnumerable<string> Describe(IEnumerable<Party> containers) =>
            from container in containers
            where container.IsLabelled
            select $"/{container.Name} {container.Addresses.Find(a => a.Network == Shared).Address}";
    }

    private static async Task<JsonArray> Discover(FaultyHost host, string path)
    {
        using var client = new NodeClient(host.DiscoverySocket!, Machine.ScaleTimeout(10));
        var result = await client.Send(HttpMethod.Get, path, null, CancellationToken.None);
        return result is NodeCallSuccess response
            ? JsonNode.Parse(response.Body)!.AsArray()
            : throw new LabException($"GET /{path} failed on the discovery socket of {host.Name}: {result}");
    }
}
