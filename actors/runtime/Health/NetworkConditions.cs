using static IpvlanActors.Runtime.HealthCondition;

namespace IpvlanActors.Runtime.Health;

/// <summary>Conditions of this host's networks, links and addresses.</summary>
internal static class NetworkConditions
{
    public static IEnumerable<HealthCondition> Evaluate(ReadModels models) =>
        CheckKernel(models)
            .Concat(CheckAddresses(models))
            .Concat(UnknownContainerConditions.Evaluate(models))
            .Concat(CheckNetworks(models));

    private static IEnumerable<HealthCondition> CheckKernel(ReadModels models)
    {
        var report = models.Kernel.Current;
        foreach (var problem in report.Problems)
            yield return Error(HealthCodes.Link, problem.Text);
        foreach (var (_, fault) in report.Failed)
            yield return Error(HealthCodes.KernelRefused, $"kernel operation failed: {fault.Text}");
    }

    private static IEnumerable<HealthCondition> CheckAddresses(ReadModels models)
    {
        foreach (var (id, network) in models.View.Current.Networks)
        {
            foreach (var block in network.Lost.Keys)
            {
                yield return Error(
                    HealthCodes.BlockLost,
                    $"fenced: this host no longer owns block {block} of network {network.Spec!.Name}, so endpoints "
                        + $"{string.Join(", ", network.GetHolderNames(block))} were disconnected",
                    "Remove those endpoints and reconnect their containers."
                );
            }

            foreach (var (address, lent) in network.Blocks.SelectMany(b => b.Value.Lent).Where(l => l.Value.IsInUse))
            {
                var macSuffix = models.AddressResponders.Current.TryGetValue((id, address), out var mac)
                    ? $" ({mac})"
                    : "";
                yield return Error(
                    HealthCodes.AddressInUse,
                    $"address {address} of network {network.Spec!.Name} is in use by another machine{macSuffix}, so it "
                        + "stays reserved. Its block previously belonged to "
                        + $"{models.Catalogue.Current.HostName(lent.To)}",
                    "Remove the container that still uses the address on that host, or reconnect it to the network."
                );
            }
        }
    }

    private static IEnumerable<HealthCondition> CheckNetworks(ReadModels models)
    {
        foreach (var conflict in models.Conflicts)
            yield return Error(HealthCodes.Conflict, conflict.Text, conflict.Advice);
        foreach (var (network, reason) in models.AttachFailures.Current)
        {
            var name = models.Catalogue.Current.Networks.GetValueOrDefault(network)?.Spec.Name ?? network.Short;
            yield return Error(HealthCodes.NetworkWaiting, $"network {name} is not ready on this host: {reason.Text}");
        }
    }
}
