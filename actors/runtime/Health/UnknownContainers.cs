using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Health;

/// <summary>Reports running containers that are missing from the journal, with recovery advice.</summary>
internal static class UnknownContainers
{
    private const int Shown = 10;

    public static IEnumerable<HealthCondition> Of(ReadModels models)
    {
        var strays = models.Kernel.Current.Strays.All;
        foreach (var stray in strays.Take(Shown))
        {
            var link = $"link {stray.Slave.Link.Name} with {string.Join(", ", stray.Slave.Addresses)}";
            yield return HealthCondition.Error(
                HealthCodes.ContainerUnknown,
                $"the container at {stray.Sandbox.Path} has {link}, which is missing from this node's journal. The "
                    + "data directory was lost or restored from an older backup. The container keeps running, and this "
                    + "host will not allocate its address",
                WayOut(stray, models)
            );
        }

        if (strays.Length > Shown)
        {
            yield return HealthCondition.Error(
                HealthCodes.ContainerUnknown,
                $"{strays.Length - Shown} more running containers are missing from this node's journal."
            );
        }
    }

    private static string WayOut(StrayLink stray, ReadModels models)
    {
        if (models.Adoptions.Current.GetValueOrDefault(stray.Endpoint) is { } refusal)
            return $"Its endpoint will be recovered automatically once this problem is resolved: {refusal.Text}";
        if (models.View.Current.Networks.ContainsKey(stray.Network))
            return "Its endpoint is being recovered.";
        if (models.Catalogue.Current.Networks.ContainsKey(stray.Network))
            return "Its endpoint will be recovered automatically once its network is set up on this host.";
        if (models.Catalogue.Current.KeyOf(stray.Network) != stray.Network)
            return "Its endpoint cannot be recovered because its link is marked with a different ID of a merged "
                + "network. Re-create the container.";
        if (models.Catalogue.Current.Tombstones.IsRemoved(stray.Network))
            return $"Its network was removed. Restore it with 'ipvlanctl network recover {stray.Network.Short}'.";
        var gone =
            $"Its network {stray.Network.Short} no longer exists. Connect the container to another network, then run "
            + $"'ip -n {KernelText.NameOf(stray.Sandbox)} link del {stray.Slave.Link.Name}'.";
        return models.Compared.Current.Version > 0
            ? gone
            : "Its endpoint will be recovered automatically once this host receives its network from the registry.";
    }
}
