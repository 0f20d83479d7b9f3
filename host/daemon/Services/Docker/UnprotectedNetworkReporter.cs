using IpvlanActors.Daemon.Services.Docker.Engine;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Compares the options of Docker's networks with the networks that they are bound to. dockerd presents a network's
/// options to the plugin only when it creates the network.
/// </summary>
internal sealed class UnprotectedNetworkReporter(ReadModels models, DockerApi api)
{
    private SortedMap<NetworkId, HostNetworkState> _seen = models.View.Current.Networks;

    private bool HasFindings => !models.Reported.Get(nameof(UnprotectedNetworkReporter)).IsEmpty;

    /// <summary>Returns whether the result of <see cref="Update"/> may have changed since the last call.</summary>
    public bool DetectChange()
    {
        var (previous, current) = (_seen, _seen = models.View.Current.Networks);
        return current
            .ChangedSince(previous)
            .Any(id =>
                previous.GetValueOrDefault(id) is { Binding: not null } before
                && current.GetValueOrDefault(id) is var after
                && (
                    after?.Binding?.Key == before.Binding.Key
                        ? GetProtection(before) != GetProtection(after)
                        : HasFindings
                )
            );
    }

    /// <exception cref="HttpRequestException">dockerd is unreachable.</exception>
    public async Task Update()
    {
        var networks = api.HasSocket ? await api.ListNetworks() : [];
        var view = models.View.Current;
        var conditions = networks
            .OrderBy(n => n.Name, StringComparer.Ordinal)
            .SelectMany(n =>
                BindRules.Find(n.Id!, view) is { } id
                    ? ProtectionConditions.Check("Docker", n.Name, n.Options ?? [], view.Networks[id].Spec!)
                    : []
            );
        models.Reported.Set(nameof(UnprotectedNetworkReporter), [.. conditions]);
    }

    private static (string Policy, bool IsEncrypted) GetProtection(HostNetworkState? network) =>
        (PolicyOption.GetValue(network?.Spec), network?.Spec?.IsEncrypted == true);
}
