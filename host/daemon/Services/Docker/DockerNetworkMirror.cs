using IpvlanActors.Daemon.Services.Docker.Engine;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Implements <c>docker.auto-create = on</c>: creates and removes a Docker network of the same name for each usable
/// network on this host. These networks are labelled, so user-created networks are never removed.
/// </summary>
internal sealed class DockerNetworkMirror(ReadModels models, DockerApi api, string socket, ILoggingAdapter log)
{
    private const string Label = "ipvland.network";

    /// <summary>
    /// Delays mirroring, because a network created through Docker appears on this host shortly before it is linked to
    /// its Docker network.
    /// </summary>
    private readonly MissingItemTracker<NetworkId> _unbound = new(TimeSpan.FromSeconds(1));
    private readonly Dictionary<string, string> _loggedErrors = [];
    private string? _lastFingerprint;
    private bool _isWaiting;

    /// <summary>
    /// Whether this host's networks changed since the last sync with Docker, or a Docker network may still be missing.
    /// </summary>
    public bool NeedsSync => _lastFingerprint != GetFingerprint(models.View.Current) || _isWaiting;

    /// <exception cref="HttpRequestException">dockerd is unreachable.</exception>
    public async Task Synchronize()
    {
        var view = models.View.Current;
        _lastFingerprint = GetFingerprint(view);
        var mirrored = (await api.ListNetworks()).Where(n => n.GetLabel(Label) is not null).ToList();
        var catalogue = models.Catalogue.Current;
        var unbound = view
            .Networks.Where(n =>
                n.Value is { Binding: null, Spec.Parents.InContainer: false }
                && DockerOrigin.GetProject(n.Value.Spec) is null // Compose refuses a network that it did not create.
                && !mirrored.Any(t => GetLabelledId(t, catalogue) == n.Key)
            )
            .Select(n => n.Key)
            .ToList();
        var overdue = _unbound.Update(unbound, TimeProvider.System.GetUtcNow());
        _isWaiting = overdue.Count < unbound.Count;
        var driver = overdue.Count > 0 ? await api.GetDriverName(socket) : socket;
        foreach (var id in overdue)
        {
            await RunStep(view.Networks[id].Spec!.Name, () =>
                api.CreateNetwork(BuildCreateRequest(id, view.Networks[id].Spec!, driver))
            );
        }
        foreach (
            var obsolete in mirrored.Where(t =>
                ReferenceResolver.CheckCatalogueAvailable(t.Name, models) is null
                && GetLabelledId(t, models.Catalogue.Current) is { } id
                && !view.Networks.ContainsKey(id)
                && !models.Catalogue.Current.Networks.ContainsKey(id)
            )
        )
        {
            await RunStep(obsolete.Name, () => api.RemoveNetwork(obsolete));
        }
    }

    /// <summary>Returns the network that an auto-created Docker network mirrors, or null for any other.</summary>
    public static NetworkId? GetLabelledId(DockerNetwork docker, Catalogue catalogue) =>
        NetworkId.TryParse(docker.GetLabel(Label) ?? "", out var id) ? catalogue.GetKey(id) : null;

    private static string GetFingerprint(HostView view) =>
        string.Join(' ', view.Networks.Select(n => $"{n.Key}{(n.Value.Binding is null ? '-' : '+')}"));

    internal static DockerNetwork BuildCreateRequest(NetworkId id, NetworkSpec spec, string driver) =>
        new(spec.Name, driver)
        {
            Internal = spec.Internal,
            // Docker enables IPv4 by default. Versions before 28 ignore this field.
            EnableIPv4 = spec.UsesDhcp || spec.GetSubnets(IpFamily.V4).Any(),
            EnableIPv6 = !spec.UsesDhcp && spec.GetSubnets(IpFamily.V6).Any(),
            IPAM = spec.UsesDhcp
                ? new(DockerLeases.NullIpamDriver, null)
                : new(
                    driver,
                    [.. spec.Subnets.Select(s => new DockerPool($"{s.Prefix}"))],
                    new() { ["network"] = spec.Name }
                ),
            Options = new() { ["network"] = spec.Name },
            Labels = new() { [Label] = id.Value },
        };

    /// <summary>
    /// Runs a step and logs each distinct rejection once. Causes such as a name conflict or a remaining container may
    /// be gone on a later attempt.
    /// </summary>
    private async Task RunStep(string name, Func<Task> step)
    {
        try
        {
            await step();
            _loggedErrors.Remove(name);
        }
        catch (HttpRequestException e) when (e.StatusCode is not null)
        {
            if (_loggedErrors.GetValueOrDefault(name) != e.Message)
                log.Warning("Failed to synchronize Docker network {Name}: {Cause}", name, e.Message);
            _loggedErrors[name] = e.Message;
        }
    }
}
