namespace IpvlanActors.Ctl.Compose;

/// <summary>Decides from <c>x-hosts</c> which hosts run each service. It is pure.</summary>
internal sealed class ServicePlacement
{
    private const string All = "all";

    private readonly Dictionary<string, SortedSet<string>> _hosts = [];
    private readonly IReadOnlyList<string> _cluster;

    /// <param name="self">This host's name.</param>
    /// <param name="cluster">The names of all hosts.</param>
    public ServicePlacement(ComposeProject project, string self, IReadOnlyList<string> cluster, bool isPodman)
    {
        (Project, Self, _cluster, IsPodman) = (project, self, cluster, isPodman);
        IsExplicit = project.Hosts is not null || project.Services.Values.Any(s => s.Hosts is not null);
        foreach (var service in project.Services.Values)
            Place(service);
        Errors.AddRange(
            from service in project.Services.Values
            from anchor in service.Anchors
            where !IsAlwaysWith(service.Name, anchor)
            select $"service {service.Name} shares a namespace or the volumes of {anchor}, so it can run only on that "
                + "service's hosts. Remove its x-hosts."
        );
        var replaced = Links
            .Where(link => !IsAlwaysWith(link.Client, link.Target) || (isPodman && !IsElsewhere(link.Client)))
            .Where(link => link.Alias != link.Target);
        Errors.AddRange(
            from link in replaced
            where
                project.Services.ContainsKey(link.Alias)
                || Links.Any(l => l.Alias == link.Alias && l.Target != link.Target)
            select $"the link from {link.Client} to {link.Target} must become a DNS name, and its alias "
                + $"{link.Alias} would also name another service. Choose an alias that is unique in the project."
        );
        Aliases = replaced.ToLookup(link => link.Target, link => link.Alias);
    }

    public ComposeProject Project { get; }

    public string Self { get; }

    /// <summary>Whether this host uses Podman, which has no links.</summary>
    public bool IsPodman { get; }

    /// <summary>Whether the file has <c>x-hosts</c>. Otherwise everything runs on this host.</summary>
    public bool IsExplicit { get; }

    public bool SpansHosts => _hosts.Values.Any(hosts => hosts.Any(host => host != Self));

    /// <summary>The reasons why nothing may be started.</summary>
    public List<string> Errors { get; } = [];

    /// <summary>The aliases that each service needs, because links work only within a host.</summary>
    public ILookup<string, string> Aliases { get; }

    /// <summary>Describes each local volume whose users are on different hosts.</summary>
    public IEnumerable<string> SplitVolumes =>
        from service in Project.Services.Values
        from volume in service.LocalVolumes.Distinct()
        group service.Name by volume into users
        where users.Any(user => !IsAlwaysWith(user, users.First()) || !IsAlwaysWith(users.First(), user))
        select $"{string.Join(" and ", users)} share the volume {users.Key}, but each host has its own copy of it.";

    private IEnumerable<(string Client, string Target, string Alias)> Links =>
        from service in Project.Services.Values
        from link in service.Links
        let parts = link.Split(':', 2)
        where Project.Services.ContainsKey(parts[0])
        select (service.Name, parts[0], parts[^1]);

    public IReadOnlySet<string> GetHosts(string service) => _hosts[service];

    public string Describe(string service) => string.Join(", ", _hosts[service]);

    public bool IsElsewhere(string service) => _hosts.TryGetValue(service, out var hosts) && !hosts.Contains(Self);

    public bool IsMisplaced(string service, string host) =>
        IsExplicit && _hosts.TryGetValue(service, out var hosts) && !hosts.Contains(host);

    /// <summary>Returns whether every host of a service also runs the other one.</summary>
    public bool IsAlwaysWith(string service, string other) => _hosts[service].IsSubsetOf(_hosts[other]);

    private SortedSet<string> Place(ComposeService service)
    {
        if (_hosts.TryGetValue(service.Name, out var known))
            return known;
        var hosts = _hosts[service.Name] = [with(StringComparer.Ordinal)];
        if (!IsExplicit)
        {
            hosts.Add(Self);
        }
        else if (service is { Hosts: null, Anchors: [var anchor, ..] })
        {
            hosts.UnionWith(Place(Project.Services[anchor]));
        }
        else if ((service.Hosts ?? Project.Hosts) is [_, ..] names)
        {
            hosts.UnionWith(names.SelectMany(Resolve));
        }
        else
        {
            Errors.Add(
                $"service {service.Name} has no hosts. Give it a list such as 'x-hosts: [{Self}]', or add that to the "
                    + "top level as the default."
            );
        }

        return hosts;
    }

    private IEnumerable<string> Resolve(string name)
    {
        List<string> found =
        [
            .. _cluster.Where(h => name == All || h.Equals(name, StringComparison.OrdinalIgnoreCase)),
        ];
        if (found.Count == 0)
        {
            Errors.Add(
                $"x-hosts: the cluster has no host '{name}'. Use {string.Join(", ", _cluster.Take(10))} or {All}."
            );
        }
        return found;
    }
}
