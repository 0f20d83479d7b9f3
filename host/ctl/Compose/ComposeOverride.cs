namespace IpvlanActors.Ctl.Compose;

/// <summary>Writes the Compose file that reduces a project to this host's part. It is pure.</summary>
internal static class ComposeOverride
{
    /// <summary>
    /// A service that Compose knows, so that its containers are no orphans, but that it cannot start or download.
    /// </summary>
    private const string Disabled = "!override {image: runs-elsewhere, pull_policy: never, profiles: [runs-elsewhere]}";

    /// <param name="inactive">The services whose profiles are off, which the resolved project lacks.</param>
    public static string Write(ServicePlacement placement, IEnumerable<string> inactive)
    {
        var project = placement.Project;
        var services = project
            .Services.Values.Select(s => (s.Name, placement.IsElsewhere(s.Name) ? Disabled : Adapt(s, placement)))
            .Concat(inactive.Select(name => (name, Disabled)));
        var networks = project
            .Networks.Where(n => n.IsBridge)
            .Select(n => (n.Key, $"!override {{name: {Quote(n.Name)}, external: true}}"));
        return $"services: {ToMapping(services)}\nnetworks: {ToMapping(networks)}\n";
    }

    private static string Adapt(ComposeService service, ServicePlacement placement)
    {
        List<(string, string)> keys = [("profiles", "!reset []")];
        if (service.Dependencies.Where(d => placement.IsElsewhere(d.Service)).ToList() is [_, ..] remote)
            keys.Add(("depends_on", ToMapping(remote.Select(d => (d.Service, "!reset null")))));
        var links = service.Links.Where(link => !placement.IsPodman && !placement.IsElsewhere(link.Split(':')[0]));
        if (service.Links.Count > 0)
            keys.Add(("links", $"!override {ToList(links)}"));

        // Podman starts only this policy at boot.
        if (placement.IsPodman && service.Restart == "unless-stopped")
            keys.Add(("restart", "always"));

        // A running Docker container keeps its MTU. A changed label makes Compose re-create it.
        var mtus = placement.Project.Networks.Where(n => n.Mtu is not null && service.Networks.Contains(n.Key));
        if (string.Join(',', mtus.Select(n => n.Mtu)) is { Length: > 0 } mtu)
            keys.Add(("labels", ToMapping([("ipvland.mtu", Quote(mtu))])));
        if (placement.Aliases.Contains(service.Name))
        {
            var aliases = $"{{aliases: {ToList(placement.Aliases[service.Name].Distinct())}}}";
            keys.Add(("networks", ToMapping(service.Networks.Select(network => (network, aliases)))));
        }

        return ToMapping(keys);
    }

    private static string ToMapping(IEnumerable<(string Key, string Value)> entries) =>
        $"{{{string.Join(", ", entries.Select(e => $"{Quote(e.Key)}: {e.Value}"))}}}";

    private static string ToList(IEnumerable<string> items) => $"[{string.Join(", ", items.Select(Quote))}]";

    private static string Quote(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}
