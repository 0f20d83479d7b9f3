using IpvlanActors.Daemon.Services.Docker.Engine;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Reports the plugin's Docker networks that lead to no ipvland network, because containers cannot start in them. They
/// remain after a lost data directory, which looks like a new installation in every other way.
/// </summary>
/// <param name="gracePeriod">How long a new Docker network may take to be bound.</param>
internal sealed class UnboundNetworkReporter(ReadModels models, DockerApi api, string driver, TimeSpan gracePeriod)
{
    private readonly MissingItemTracker<string> _names = new(gracePeriod);

    public bool IsEmpty => _names.IsEmpty;

    /// <exception cref="HttpRequestException">dockerd is unreachable.</exception>
    public async Task Update()
    {
        var unbound = (api.HasSocket ? await api.ListNetworks() : [])
            .Where(n => DockerApi.GetPluginName(n.Driver) == driver)
            .Where(n => BindRules.Find(n.Id!, models.View.Current) is null)
            .Select(n => n.Name);
        var overdue = _names.Update(unbound, TimeProvider.System.GetUtcNow());
        models.Reported.Set(
            nameof(UnboundNetworkReporter),
            [.. overdue.Order(StringComparer.Ordinal).Select(Describe)]
        );
    }

    private static HealthCondition Describe(string name) =>
        HealthCondition.Warning(
            HealthCodes.DockerNetworkUnknown,
            $"Docker network {name} belongs to no network of this host, so containers cannot start in it",
            "If this host has lost its data directory, join its cluster again or restore its journal. Otherwise, run "
                + $"'docker network rm {name}' and create the network again."
        );
}
