using System.Globalization;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Runtime.Discovery;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>Reads what rules, service addresses and discovery need from a container's inspection.</summary>
internal static class ContainerFacts
{
    public const int KillSignal = 9;

    private const int TerminateSignal = 15;
    private const int FirstRealTimeSignal = 34;

    private static readonly Dictionary<string, int> Signals = new(StringComparer.Ordinal)
    {
        ["HUP"] = 1,
        ["INT"] = 2,
        ["QUIT"] = 3,
        ["KILL"] = KillSignal,
        ["USR1"] = 10,
        ["USR2"] = 12,
        ["WINCH"] = 28,
        ["PWR"] = 30,
        ["RTMIN+3"] = FirstRealTimeSignal + 3,
    };

    /// <summary>Returns the number of the signal that <c>docker stop</c> sends.</summary>
    public static int GetStopSignal(DockerContainer container)
    {
        var text = container.Config?.StopSignal?.ToUpperInvariant() ?? "";
        return int.TryParse(text, CultureInfo.InvariantCulture, out var number)
            ? number
            : Signals.GetValueOrDefault(text is ['S', 'I', 'G', .. var name] ? name : text, TerminateSignal);
    }

    /// <summary>Returns the needed labels that a container has, and has not inherited from its image.</summary>
    /// <param name="recorded">The labels that have been checked before, possibly while a deleted image existed.</param>
    public static async Task<ValueList<string>> SelectLabels(
        DockerApi api,
        DockerContainer container,
        IReadOnlySet<string> needed,
        ValueList<string> recorded
    )
    {
        var labels = Format(container.Config).Where(needed.Contains).Order(StringComparer.Ordinal).ToList();
        if (container.Image is { } id && labels.Except(recorded).Any())
        {
            labels = await api.InspectImage(id) is { } image
                ? [.. labels.Except(Format(image.Config))]
                : [.. labels.Intersect(recorded)];
        }

        return [.. labels.Take(NameSyntax.MaxLabels)];

        static IEnumerable<string> Format(DockerContainerConfig? config) =>
            (config?.Labels ?? []).Select(label => $"{label.Key}={label.Value}");
    }

    /// <summary>Returns the container for discovery, or null if it has no label for a proxy or scraper.</summary>
    public static DiscoveredContainer? Discover(DockerContainer container) =>
        container.Config is { Labels: { } all } config && DiscoveredContainer.SelectLabels(all) is { } labels
            ? new(
                container.Id,
                container.Name.TrimStart('/'),
                container.State?.Status == DirectoryEntry.Paused ? "unhealthy" : DockerInspector.GetHealth(container),
                [.. (config.ExposedPorts ?? []).Keys.Order(StringComparer.Ordinal)],
                labels
            )
            : null;

    /// <summary>Lists the running containers that have labels for discovery.</summary>
    public static async Task<List<DockerContainerSummary>> ListLabelled(DockerApi api) =>
        (await api.ListContainers("""{"status":["running"]}""")).FindAll(c =>
            c.Labels?.Keys.Any(DiscoveredContainer.IsShared) == true
        );

    /// <summary>Returns null if the container is in one of the networks, or has opted out of Traefik.</summary>
    public static Sidecar? ToOutsider(DockerContainerSummary container, HashSet<string> networks) =>
        container.NetworkSettings?.Networks is { } joined
        && !networks.Overlaps(joined.Keys)
        && container.Labels?.GetValueOrDefault("traefik.enable") != "false"
            ? new(container.Id, container.Name ?? container.Id, "")
            : null;

    /// <summary>Returns null unless the container's network mode is that of using another's network.</summary>
    public static Sidecar? ToSidecar(DockerContainerSummary container, string? mode) =>
        mode?.Split(':', 2) is ["container", var owner]
            ? new(container.Id, container.Name ?? container.Id, owner)
            : null;
}
