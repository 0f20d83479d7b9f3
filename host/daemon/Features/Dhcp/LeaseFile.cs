using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Journal;

namespace IpvlanActors.Daemon.Features.Dhcp;

/// <summary>
/// Keeps a copy of the DHCP leases next to the API socket, normally in <c>/run</c>. Like the containers, it outlives
/// the loss or restore of the data directory, and ends at a reboot. A link does not record its client identifier, so
/// adoption needs this copy. Each line has an endpoint ID and a lease.
/// </summary>
internal sealed class LeaseFile(NodeContext node, string socket)
{
    /// <summary>Batches the changes of a burst of joins or renewals.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(50);

    private readonly string _path = Path.ChangeExtension(socket, "leases");

    public Job Job =>
        new("saving a copy of the DHCP leases", Run)
        {
            WaitUntilNeeded = stop => NetworkWorker.WaitForNetwork(node.ReadModels, n => n.UsesDhcp, stop),
        };

    /// <summary>Skips a damaged line. Its container is then reported as unknown.</summary>
    public void Load()
    {
        var leases = ImmutableDictionary.CreateBuilder<EndpointId, Lease>();
        foreach (var line in File.Exists(_path) ? File.ReadAllLines(_path) : [])
        {
            if (line.Split(' ') is [var id, var text] && EndpointId.TryParse(id, out var endpoint))
            {
                if (LeaseCodec.Read(text) is { } lease)
                    leases[endpoint] = lease;
            }
        }

        node.Writers.LeaseCopies.Current = leases.ToImmutable();
    }

    /// <summary>Writes the journal's leases, and keeps those of containers that may still await adoption.</summary>
    public void Save()
    {
        // Read the kernel first: an adopted link stops being an orphan only after the journal has its lease.
        var (kernel, saved) = (node.ReadModels.Kernel.Current, node.ReadModels.LeaseCopies.Current);
        var orphans = kernel.Orphans.All.Select(o => o.Endpoint).ToHashSet();
        var leases = saved.Where(l => !kernel.IsScanComplete || orphans.Contains(l.Key)).ToDictionary();
        foreach (var network in node.ReadModels.View.Current.Networks.Values.Where(n => n.Spec is { UsesDhcp: true }))
        {
            foreach (var (endpoint, holder) in network.Holders)
            {
                if (holder.Lease is { } lease)
                    leases[endpoint] = lease;
            }
        }

        if (leases.Count == saved.Count && leases.All(l => l.Value == saved.GetValueOrDefault(l.Key)))
            return;
        SocketPath.CreateFolder(_path);
        File.WriteAllLines(_path + ".new", leases.Select(l => $"{l.Key.Value} {LeaseCodec.Write(l.Value)}"));
        File.Move(_path + ".new", _path, overwrite: true);
        node.Writers.LeaseCopies.Current = leases.ToImmutableDictionary();
    }

    private async Task Run(CancellationToken stop)
    {
        Load();
        while (true)
        {
            var change = node.ReadModels.View.NextChange;
            Save();
            await change.WaitAsync(stop);
            await Task.Delay(BatchDelay, stop);
        }
    }
}
