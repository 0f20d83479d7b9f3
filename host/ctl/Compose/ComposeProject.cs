using IpvlanActors.Ctl.Yaml;

namespace IpvlanActors.Ctl.Compose;

/// <param name="Condition">Such as <c>service_healthy</c>.</param>
internal sealed record Dependency(string Service, string Condition, bool IsRequired);

/// <summary>The settings of a service that decide where and when it runs.</summary>
/// <param name="Hosts">The items of <c>x-hosts</c>, or null without that key.</param>
internal sealed record ComposeService(string Name, IReadOnlyList<string>? Hosts)
{
    public string? ContainerName { get; init; }

    public string? Restart { get; init; }

    public bool HasPortWithoutAddress { get; init; }

    /// <summary>The keys of its networks.</summary>
    public IReadOnlyList<string> Networks { get; init; } = [];

    public IReadOnlyList<Dependency> Dependencies { get; init; } = [];

    /// <summary>The service whose network namespace it shares, or null.</summary>
    public string? NetworkOwner { get; init; }

    /// <summary>The services whose namespaces or volumes it shares, and which must therefore be on its hosts.</summary>
    public IReadOnlyList<string> Anchors { get; init; } = [];

    /// <summary>The items of <c>links</c>, as <c>SERVICE</c> or <c>SERVICE:ALIAS</c>.</summary>
    public IReadOnlyList<string> Links { get; init; } = [];

    /// <summary>The keys of its named volumes whose data is on the host.</summary>
    public IReadOnlyList<string> LocalVolumes { get; init; } = [];
}

/// <param name="Driver">The driver, which is empty for an external network.</param>
/// <param name="Entry">The definition in the file.</param>
internal sealed record ComposeNetwork(string Key, string Name, string Driver, YamlEntry Entry)
{
    public string? Mtu { get; init; }

    public bool IsBridge => Driver == "bridge";

    public bool IsExternal => Driver.Length == 0;

    /// <summary>Reads a bridge's settings as those of an ipvland network.</summary>
    public CreateNetworkRequest ReadDefinition(List<FileError> errors)
    {
        var settings = (Entry.Value as YamlMapping)?.Entries.Where(e => e.Key != "driver") ?? [];
        var entry = Entry with { Value = new YamlMapping(Entry.Line, [.. settings]) };
        return ComposeNetworkReader.Read(entry, new(errors)).Definition;
    }
}

/// <summary>A project as <c>compose config</c> prints it, which has only the long form of each setting.</summary>
/// <param name="Hosts">The top-level <c>x-hosts</c>, or null.</param>
internal sealed record ComposeProject(
    string Name,
    IReadOnlyList<string>? Hosts,
    OrderedDictionary<string, ComposeService> Services,
    List<ComposeNetwork> Networks
)
{
    private const string HostsKey = "x-hosts";

    public static ComposeProject Read(string config)
    {
        var errors = new List<FileError>();
        var root = YamlLoader.Load(config, errors) ?? throw ComposeException.Refuse(errors.Select(e => e.Text));
        var services = GetEntries(root, "services");
        var containers = services.ToLookup(s => GetText(s.Value, "container_name"), s => s.Key);
        return new(
            GetText(root, "name")!,
            ReadHosts(root),
            [with(services.Select(s => KeyValuePair.Create(s.Key, ReadService(s, root, containers))))],
            [
                .. GetEntries(root, "networks")
                    .Select(n => new ComposeNetwork(
                        n.Key,
                        GetText(n.Value, "name") ?? n.Key,
                        GetText(n.Value, "external") == "true" ? "" : GetText(n.Value, "driver") ?? "bridge",
                        n
                    )
                    {
                        Mtu = GetText(Get(n.Value, "driver_opts"), "mtu")
                            ?? GetText(Get(n.Value, "driver_opts"), "com.docker.network.driver.mtu"),
                    }),
            ]
        );
    }

    /// <summary>Returns whether the project has these services, and every service that its own depend on.</summary>
    public bool IsComplete(IEnumerable<string> names) =>
        Services.Values.SelectMany(s => s.Dependencies).Select(d => d.Service).Concat(names).All(Services.ContainsKey);

    /// <summary>Returns these services and all that they depend on.</summary>
    public HashSet<string> WithDependencies(IEnumerable<string> names)
    {
        var (found, pending) = (new HashSet<string>(), new Stack<string>(names));
        while (pending.TryPop(out var name))
        {
            if (Services.TryGetValue(name, out var service) && found.Add(name))
                service.Dependencies.ToList().ForEach(dependency => pending.Push(dependency.Service));
        }

        return found;
    }

    private static ComposeService ReadService(YamlEntry entry, YamlNode root, ILookup<string?, string> containers)
    {
        var service = entry.Value;
        var owner = FindService(GetText(service, "network_mode"));
        var volumesFrom = GetTexts(service, "volumes_from")
            .Select(text => FindService(text) ?? FindService($"service:{text}"));
        return new(entry.Key, ReadHosts(service))
        {
            ContainerName = GetText(service, "container_name"),
            Restart = GetText(service, "restart"),
            HasPortWithoutAddress = GetItems(service, "ports").Any(port => GetText(port, "host_ip") is null),
            Networks = [.. GetEntries(service, "networks").Select(n => n.Key)],
            Dependencies =
            [
                .. GetEntries(service, "depends_on")
                    .Select(d => new Dependency(
                        d.Key,
                        GetText(d.Value, "condition")!,
                        GetText(d.Value, "required") != "false"
                    )),
            ],
            NetworkOwner = owner,
            Anchors =
            [
                .. new[] { owner, FindService(GetText(service, "ipc")), FindService(GetText(service, "pid")) }
                    .Concat(volumesFrom)
                    .OfType<string>(),
            ],
            Links = [.. GetTexts(service, "links")],
            LocalVolumes =
            [
                .. from mount in GetItems(service, "volumes")
                let key = GetText(mount, "source")
                where GetText(mount, "type") == "volume" && key is not null
                let volume = Get(Get(root, "volumes"), key)
                where GetText(volume, "driver") is null or "local" && Get(volume, "driver_opts") is null
                select key,
            ],
        };

        string? FindService(string? reference) =>
            reference?.Split(':') switch
            {
                ["service", var name, ..] when Get(Get(root, "services"), name) is not null => name,
                ["container", var name, ..] => containers[name].FirstOrDefault(),
                _ => null,
            };
    }

    /// <summary>Returns no hosts for a value of the wrong type.</summary>
    private static List<string>? ReadHosts(YamlNode parent) =>
        Get(parent, HostsKey) switch
        {
            null => null,
            YamlScalar { IsNull: false } name => [name.Text],
            YamlSequence list when list.Items.All(item => item is YamlScalar) => [.. GetTexts(parent, HostsKey)],
            _ => [],
        };

    private static YamlNode? Get(YamlNode? parent, string key) =>
        (parent as YamlMapping)?.Entries.FirstOrDefault(e => e.Key == key)?.Value;

    private static string? GetText(YamlNode? parent, string key) => (Get(parent, key) as YamlScalar)?.Text;

    private static IReadOnlyList<YamlEntry> GetEntries(YamlNode parent, string key) =>
        (Get(parent, key) as YamlMapping)?.Entries ?? [];

    private static IReadOnlyList<YamlNode> GetItems(YamlNode parent, string key) =>
        (Get(parent, key) as YamlSequence)?.Items ?? [];

    private static IEnumerable<string> GetTexts(YamlNode parent, string key) =>
        GetItems(parent, key).OfType<YamlScalar>().Select(item => item.Text);
}
