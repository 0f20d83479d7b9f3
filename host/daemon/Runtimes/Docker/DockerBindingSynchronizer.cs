using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Reports Docker networks to the registry that were removed or re-created during an outage, or unified by a merge.
/// </summary>
internal sealed class DockerBindingSynchronizer(DockerCommands commands, IClusterModels models, ILoggingAdapter log)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(3);

    /// <summary>The last refusal for each network, so that it is logged only once.</summary>
    private Dictionary<NetworkId, string> _errors = [];

    public Job Job => new("synchronizing Docker networks", _ => Run()) { Interval = RetryInterval };

    public async Task Run()
    {
        if (models.IsRegistryDown || models.Registration.Current.IsPending)
            return;
        var errors = new Dictionary<NetworkId, string>();
        foreach (var (id, network) in models.View.Current.Networks.Where(n => IsUnrecorded(n.Value)))
        {
            if ((await commands.Send(new SynchronizeBindingCommand(id))).Refusal is not { } refusal)
                continue;
            errors[id] = refusal.Code;
            if (_errors.GetValueOrDefault(id) != refusal.Code)
            {
                log.Warning(
                    "cannot record Docker's use of network {Network} yet: {Cause}",
                    network.Spec!.Name,
                    refusal.Text
                );
            }
        }

        _errors = errors;
    }

    private bool IsUnrecorded(HostNetworkState network) =>
        network.Binding is { } binding
        && (binding.IsPending || (binding.IsMaker && models.Catalogue.Current.IsUnified(network.Network)));
}
