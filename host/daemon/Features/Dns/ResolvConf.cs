using System.Diagnostics;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Daemon.Features.Dns;

/// <param name="IsOnHost">Whether dockerd queries the server from the host's namespace.</param>
internal sealed record NameServer(Ip Address, bool IsOnHost = false);

/// <summary>The settings of a container's resolv.conf that affect how its queries are answered.</summary>
/// <param name="SearchDomains">The domains that clients append to a short name before they try the name itself.</param>
/// <param name="Upstream">The server for other names that are sent to 127.0.0.153, or null to refuse them.</param>
internal sealed record ResolvConf(ImmutableArray<string> SearchDomains, Ip? Upstream)
{
    /// <summary>Docker 26 and later name the servers behind 127.0.0.11 in this comment.</summary>
    private const string DockerServersPrefix = "# ExtServers:";

    public static ResolvConf Unknown { get; } = new([], null);

    /// <summary>The servers for external names. ipvland's and Docker's own are omitted.</summary>
    public ImmutableArray<NameServer> Servers { get; init; } = [];

    /// <summary>Whether the container itself listens on UDP port 53.</summary>
    public bool IsOfServer { get; init; }

    /// <summary>Reads the host's servers. Without any, resolvers use 127.0.0.1.</summary>
    public static ImmutableArray<Ip> ReadHostServers() =>
        ParseAddresses(ContainerFiles.Read("/", "/etc/resolv.conf")) is [_, ..] servers
            ? servers
            : [Ip.Parse("127.0.0.1")];

    /// <summary>Returns the servers in one of the host's files, without their IPv6 zones.</summary>
    public static ImmutableArray<Ip> ParseAddresses(string? text) =>
        [.. ParseNameServers(text?.Replace('%', ' ') ?? "").Select(s => s.Address)];

    /// <param name="readHostFiles">Returns the host's files. Called only if 127.0.0.153 is the only server.</param>
    public static ResolvConf Parse(string text, Func<IEnumerable<string>> readHostFiles)
    {
        var lines = Split(text);
        var domains = lines.LastOrDefault(l => l is ["search" or "domain", ..]) ?? [];
        var ndots = lines
            .Where(l => l is ["options", ..])
            .SelectMany(l => l)
            .LastOrDefault(o => o.StartsWith("ndots:", StringComparison.Ordinal));
        var servers = ParseServers(text);
        if (servers.Count > 0 && servers.TrueForAll(s => s.Address == ContainerResolver.Address))
            servers = [.. readHostFiles().SelectMany(ParseServers).Where(s => !s.Address.IsLoopback)];

        // The kubelet lists svc.DOMAIN. Names in its search domains belong to Services, which a pod must not hide.
        var isKubelets = domains.Any(d => d.StartsWith("svc.", StringComparison.Ordinal));

        // A server on the container's loopback interface may itself forward to 127.0.0.153, which would be a loop.
        return new(
            ndots == "ndots:0" || isKubelets ? [] : [.. domains.Skip(1).Select(d => d.TrimEnd('.').ToLowerInvariant())],
            servers.Find(s => s.Address is { IsLoopback: false, IsUnspecified: false })?.Address
        )
        {
            Servers =
            [
                .. servers.Where(s =>
                    s.IsOnHost || (s.Address != ContainerResolver.Address && s.Address != ResolverBlock.DockerAddress)
                ),
            ],
        };
    }

    private static List<string[]> Split(string text) =>
        [.. text.Split('\n').Select(l => l.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries))];

    /// <summary>Docker lists its servers as <c>[192.0.2.1 host(192.0.2.2)]</c>.</summary>
    private static List<NameServer> ParseServers(string text)
    {
        var docker = Array.Find(text.Split('\n'), l => l.StartsWith(DockerServersPrefix, StringComparison.Ordinal));
        return docker is null
            ? ParseNameServers(text)
            : [.. docker[DockerServersPrefix.Length..].Split([' ', '[', ']']).Select(ParseServer).OfType<NameServer>()];
    }

    private static List<NameServer> ParseNameServers(string text) =>
        [.. Split(text).Where(l => l is ["nameserver", _, ..]).Select(l => ParseServer(l[1])).OfType<NameServer>()];

    private static NameServer? ParseServer(string text) =>
        text.Split('(', ')') switch
        {
            ["host", var onHost, ""] when Ip.TryParse(onHost.Split('%')[0], out var address) => new(
                address,
                IsOnHost: true
            ),
            _ => Ip.TryParse(text, out var address) ? new(address) : null,
        };
}

/// <summary>
/// Reads a container's resolv.conf when a query needs it, because no process exists yet at the join. It reads on a pool
/// thread, because the container's file system may block. Thread-safe.
/// </summary>
internal sealed class ResolvConfReader(ulong inode)
{
    private const string FileName = "/etc/resolv.conf";
    private const int MaxProcesses = 16;

    private static readonly string[] HostFileNames = [FileName, "/run/systemd/resolve/resolv.conf"];
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private Task<ResolvConf>? _reading;
    private (ResolvConf? Settings, long Time) _last;
    private string? _root;

    /// <summary>Whether to determine <see cref="ResolvConf.IsOfServer"/>.</summary>
    public bool DetectsServer { get; init; }

    /// <summary>The settings, or null if they have not been read recently.</summary>
    public ResolvConf? Current
    {
        get
        {
            lock (_lock)
                return Stopwatch.GetElapsedTime(_last.Time) < MaxAge ? _last.Settings : null;
        }
    }

    /// <summary>Reads the settings. If that takes too long, returns the previous ones.</summary>
    public async Task<ResolvConf> Read()
    {
        Task reading;
        lock (_lock)
            reading = _reading = _reading is { IsCompleted: false } ? _reading : Task.Run(Refresh);
        await reading.WaitAsync(ReadTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
            return _last.Settings ?? ResolvConf.Unknown;
    }

    private static IEnumerable<string> ReadHostFiles() => HostFileNames.Select(f => ContainerFiles.Read("/", f) ?? "");

    private ResolvConf Refresh()
    {
        var settings = ResolvConf.Parse(ReadText(), ReadHostFiles) with
        {
            IsOfServer = DetectsServer && _root is { } root && ContainerFiles.HasUdpSocket(root, DnsCapture.Port),
        };
        lock (_lock)
            _last = (settings, Stopwatch.GetTimestamp());
        return settings;
    }

    /// <summary>Prefers a file that differs from the host's, which tools see that enter only the network.</summary>
    private string ReadText()
    {
        if (
            _root is { } known
            && ContainerFiles.IsInNamespace(known, inode)
            && ContainerFiles.Read(known, FileName) is { } own
        )
        {
            return own;
        }
        var (host, found) = (ContainerFiles.Read("/", FileName), "");
        _root = null;
        foreach (var root in ContainerFiles.FindRoots(inode).Take(MaxProcesses))
        {
            if (ContainerFiles.Read(root, FileName) is not { } text)
                continue;
            found = text;
            if (text != host)
            {
                _root = root;
                break;
            }
        }

        return found;
    }
}
