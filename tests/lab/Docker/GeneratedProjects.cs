namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>A Compose service whose containers serve <see cref="Id"/> on port 80.</summary>
/// <param name="Hosts">The zero-based host of each replica.</param>
internal sealed record GeneratedService(string Project, string Name, string[] Networks, int[] Hosts)
{
    public string Id => $"{Project}/{Name}";

    public string? Alias { get; init; }

    public int? Port { get; init; }

    public bool HasHealthCheck { get; init; }

    /// <summary>Whether a container of <c>compose run</c> accompanies the first replica.</summary>
    public bool HasOneOff { get; init; }

    public bool IsCalled(string name) => name == Name || name == Alias;

    public static string Serve(string text) => $"echo {text} > /tmp/index.html; exec busybox httpd -f -h /tmp";
}

/// <summary>Two Compose projects that share two networks and several names, spread over two hosts.</summary>
internal sealed class GeneratedProjects
{
    public static readonly string[] Projects = ["blog", "wiki"];
    public static readonly string[] Networks = ["back", "front"];
    public static readonly string[] Names = ["db", "web", "queue", "store", "api"];

    /// <summary>Every seed has a shared name, an alias, replicas, a one-off, a health check and a port.</summary>
    public GeneratedProjects(int seed)
    {
        var random = new Random(seed);
        string[][] memberships =
        [
            ["back"],
            ["front"],
            Networks,
            Networks,
        ];
        (string Project, string Name)[] names =
        [
            ("blog", "db"),
            ("blog", "web"),
            ("wiki", "db"),
            ("wiki", random.Next(2) == 0 ? "web" : "queue"),
        ];
        var (aliased, oneOff, checkedOne) = (random.Next(4), random.Next(4), random.Next(4));
        var (scaled, published) = random.Next(4) is var first ? (first, (first + random.Next(1, 4)) % 4) : default;
        Services =
        [
            .. names.Select(
                (n, index) =>
                    new GeneratedService(
                        n.Project,
                        n.Name,
                        memberships[random.Next(memberships.Length)],
                        index == scaled ? [0, 1] : [random.Next(2)]
                    )
                    {
                        Alias = index == aliased || random.Next(4) == 0 ? Names[random.Next(3, 5)] : null,
                        Port = index == published ? 8080 : null,
                        HasHealthCheck = index == checkedOne,
                        HasOneOff = index == oneOff,
                    }
            ),
        ];
    }

    public IReadOnlyList<GeneratedService> Services { get; }

    /// <param name="network">The settings of each network, after its name, or null for <c>x-hosts</c>.</param>
    /// <param name="host">The host whose replicas to start, or null for all replicas.</param>
    public string Format(string project, string? network, int? host = null) =>
        string.Join(
            '\n',
            [
                "services:",
                .. Services.Where(s => s.Project == project).Select(s => Format(s, host, isPlaced: network is null)),
                "networks:",
                .. Networks.Select(name => $"  {name}: {{name: {name}{network}}}"),
            ]
        );

    public override string ToString() =>
        string.Join('\n', Services.Select(s => $"{s.Project}, hosts {string.Join(' ', s.Hosts)}: {Format(s, null)}"));

    private static string Format(GeneratedService service, int? host, bool isPlaced = false)
    {
        var aliases = service.Alias is null ? "" : $"aliases: [{service.Alias}]";
        string[] settings =
        [
            "image: alpine, stop_signal: KILL, entrypoint: [sh, -c]",
            $"command: ['{GeneratedService.Serve(service.Id)}']",
            isPlaced
                ? $"x-hosts: [{string.Join(", ", service.Hosts.Select(h => $"h{h + 1}"))}]"
                : $"scale: {service.Hosts.Count(h => h == (host ?? h))}",
            $"networks: {{{string.Join(", ", service.Networks.Select(n => $"{n}: {{{aliases}}}"))}}}",
            service.Port is { } port ? $"ports: ['{port}:80']" : "",
            service.HasHealthCheck ? "healthcheck: {test: [CMD, cat, /tmp/index.html], interval: 2s}" : "",
        ];
        return $"  {service.Name}: {{{string.Join(", ", settings.Where(s => s.Length > 0))}}}";
    }
}
