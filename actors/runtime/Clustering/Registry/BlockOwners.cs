using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Asks the owners of a network's blocks to release them, before the network is changed or removed.</summary>
internal static class BlockOwners
{
    /// <summary>The number of hosts whose refusals are quoted in full.</summary>
    private const int MaxQuoted = 3;

    /// <summary>
    /// Returns the running hosts if the LAN assigns the network's addresses. Any of them may have endpoints without
    /// owning a block.
    /// </summary>
    public static IEnumerable<HostId> GetLanHosts(NetworkSpec? spec, NodeContext node, IHostDirectory hosts) =>
        spec is not null && LanAddressing.IsUsed(spec.Options)
            ? node.ReadModels.Catalogue.Current.Hosts.Keys.Where(hosts.IsRunning)
            : [];

    /// <param name="condition">What the host is to confirm, for the error if it is unreachable.</param>
    public static async Task<BlocksSurrendered> Ask(
        IHostDirectory hosts,
        HostId host,
        NetworkId network,
        IClusterMessage request,
        string condition
    )
    {
        try
        {
            if (hosts.Find(host) is { } node)
                return await node.Ask<BlocksSurrendered>(request, NetworkActor.HostTimeout);
        }
        catch (RequestAbortedException e)
        {
            return new(network, host, e.Reason);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            // Reported as unreachable.
        }

        return new(
            network,
            host,
            new(
                RefusalCodes.HostUnreachable,
                $"cannot verify that {condition}: host {host} owns some of its addresses and is unreachable. "
                    + $"Bring that host online. If it is permanently gone, run 'ipvlanctl cluster forget {host}'."
            )
        );
    }

    /// <summary>Returns one refusal that names every host that objected, or null if none did.</summary>
    public static Refusal? CombineRefusals(IEnumerable<BlocksSurrendered> replies)
    {
        var objections = replies.Where(r => r.Refusal is not null).ToList();
        if (objections.Count == 0)
            return null;
        var text = string.Join(" Also, ", objections.Take(MaxQuoted).Select(r => r.Refusal!.Text));
        var others = string.Join(", ", objections.Skip(MaxQuoted).Select(r => r.Host));
        return objections[0].Refusal! with
        {
            Text = others.Length == 0 ? text : $"{text} These hosts also prevent it: {others}.",
        };
    }
}
