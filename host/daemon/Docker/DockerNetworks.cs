using System.Text.Json.Nodes;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;

namespace IpvlanActors.Daemon.Docker;

/// <summary>
/// Implements <c>docker.auto-create = on</c>: creates and removes a Docker network of the same name for each usable
/// network on this host. These networks are labelled, so user-created networks are never removed.
/// </summary>
internal sealed class DockerNetworks(ReadModels models, DockerApi api, string socket, ILoggingAdapter log)
{
    private const string Label = "ipvland.network";

    /// <summary>A grace period, because a network that Docker creates is bound shortly after it is attached.</summary>
    private readonly Suspicion<NetworkId> _unbound = new(TimeSpan.FromSeconds(1));
    private readonly Dictionary<string, string> _told = [];
    private string? _seen;
    private bool _isWaiting;

    /// <summary>
    /// Whether networks have changed since the last synchronization, or some may still need creating.
    /// </summary>
    public bool IsBehind => _seen != Seen(models.View.Current) || _isWaiting;

    /// <exception cref="HttpRequestException">dockerd is unreachable.</exception>
    public async Task Follow()
    {
        var view = models.View.Current;
        _seen = Seen(view);
        var there = (await api.Networks()).Where(n => n.Labels.ContainsKey(Label)).ToList();
        var catalogue = models.Catalogue.Current;
        var unbound = view
            .Networks.Where(n =>
                n.Value is { Binding: null, Spec.Parents.InContainer: false }
                && !there.Any(t => LabelledId(t, catalogue) == n.Key)
            )
            .Select(n => n.Key)
            .ToList();
        var late = _unbound.Look(unbound, TimeProvider.System.GetUtcNow());
        _isWaiting = late.Count < unbound.Count;
        var driver = late.Count > 0 ? await api.DriverOf(socket) : socket;
        foreach (var id in late)
            await Try(view.Networks[id].Spec!.Name, () => api.Create(Creation(id, view.Networks[id].Spec!, driver)));
        foreach (
            var gone in there.Where(t =>
                References.CatalogueMissing(t.Name, models) is null
                && LabelledId(t, models.Catalogue.Current) is { } id
                && !view.Networks.ContainsKey(id)
                && !models.Catalogue.Current.Networks.ContainsKey(id)
            )
        )
        {
            await Try(gone.Name, () => api.Remove(gone.Id));
        }
    }

    /// <summary>Returns the network that an auto-created Docker network mirrors, or null for any other.</summary>
    public static NetworkId? LabelledId(DockerNetwork docker, Catalogue catalogue) =>
        NetworkId.TryParse(docker.Labels.GetValueOrDefault(Label, ""), out var id) ? catalogue.KeyOf(id) : null;

    private static string Seen(HostView view) =>
        string.Join(' ', view.Networks.Select(n => $"{n.Key}{(n.Value.Binding is null ? '-' : '+')}"));

    internal static JsonObject Creation(NetworkId id, NetworkSpec spec, string driver) =>
        new()
        {
            ["Name"] = spec.Name,
            ["CheckDuplicate"] = true,
            ["Driver"] = driver,
            ["Internal"] = spec.Internal,
            // Defaults to true. Versions before Docker 28 ignore it.
            ["EnableIPv4"] = spec.SubnetsOf(IpFamily.V4).Any(),
            ["EnableIPv6"] = spec.SubnetsOf(IpFamily.V6).Any(),
            ["IPAM"] = new JsonObject
            {
                ["Driver"] = driver,
                ["Options"] = new JsonObject { ["network"] = spec.Name },
                ["Config"] = new JsonArray([
                    .. spec.Subnets.Select(s => new JsonObject { ["Subnet"] = s.Prefix.ToString() }),
                ]),
            },
            ["Options"] = new JsonObject { ["network"] = spec.Name },
            ["Labels"] = new JsonObject { [Label] = id.Value },
        };

    /// <summary>
    /// Runs a step and logs each distinct rejection once. Causes such as a name conflict or a remaining container may
    /// be gone on a later attempt.
    /// </summary>
    private async Task Try(string name, Func<Task> step)
    {
        try
        {
            await step();
            _told.Remove(name);
        }
        catch (HttpRequestException e) when (e.StatusCode is not null)
        {
            if (_told.GetValueOrDefault(name) != e.Message)
                log.Warning("Failed to synchronize Docker network {Name}: {Cause}", name, e.Message);
            _told[name] = e.Message;
        }
    }
}
