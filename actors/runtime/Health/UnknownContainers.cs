using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Health;

/// <summary>Containers that run on although the journal does not know them, and what becomes of them.</summary>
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
                $"the container at {stray.Sandbox.Path} has {link}, which this node's journal does not know: "
                    + "its data directory was lost, or restored from an older backup. The container keeps running, "
                    + "and this host does not allocate its address",
                WayOut(stray, models)
            );
        }

        if (strays.Length > Shown)
        {
            yield return HealthCondition.Error(
                HealthCodes.ContainerUnknown,
                $"{strays.Length - Shown} more containers are running that this node's journal does not know."
            );
        }
    }

    private static string WayOut(StrayLink stray, ReadModels models)
    {
        if (models.Adoptions.Current.GetValueOrDefault(stray.Endpoint) is { } refusal)
            return $"It becomes an endpoint again by itself when this is over: {refusal.Text}";
        if (models.View.Current.Networks.ContainsKey(stray.Network))
            return "It is just becoming an endpoint again.";
        if (models.Catalogue.Current.Networks.ContainsKey(stray.Network))
            return "It becomes an endpoint again by itself when its network is attached here.";
        if (models.Catalogue.Current.KeyOf(stray.Network) != stray.Network)
            return "Its link carries another ID of a unified network and cannot be adopted. Re-create the container.";
        if (models.Catalogue.Current.Tombstones.IsRemoved(stray.Network))
            return $"Its network was removed. Restore it with 'ipvlanctl network recover {stray.Network.Short}'.";
        var gone =
            $"Its network {stray.Network.Short} does not exist any more: join the container to another network, "
            + $"then ip -n {KernelText.NameOf(stray.Sandbox)} link del {stray.Slave.Link.Name}.";
        return models.Compared.Current.Version > 0
            ? gone
            : "It becomes an endpoint again by itself when the registry has told of its network.";
    }
}
