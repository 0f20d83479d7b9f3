using System.Runtime.Serialization;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Fetches host reports for the registry, one part at a time.</summary>
internal sealed class ReportCollector(IRegistry registry, IHostDirectory hosts)
{
    private readonly Dictionary<HostId, FeedReassembler> _inProgress = [];

    /// <summary>
    /// Asks a host for the next missing part of its state report. Called whenever the host re-registers, which retries
    /// lost messages.
    /// </summary>
    public void Request(HostId host)
    {
        _inProgress.TryAdd(host, FeedReassembler.Empty);
        hosts
            .Find(host)
            ?.Tell(new HostReportRequest(_inProgress[host].Parts.Count) { IsDetailed = true }, registry.Self);
    }

    public void Clear() => _inProgress.Clear();

    /// <returns>The report, or null if parts are still missing.</returns>
    public HostReport? Receive(HostReportPart message)
    {
        var (host, part) = message;
        if (!_inProgress.TryGetValue(host, out var assembly))
            return null;
        var isRestart = part.Number == 0 && !assembly.Parts.Any(p => p.Digest == part.Digest);
        if (!isRestart && part.Number != assembly.Parts.Count)
            return null; // a duplicate

        (_inProgress[host], var delta) = assembly.Add(part, HostReportParts.MaxItems);
        if (delta is null)
        {
            Request(host);
            return null;
        }

        _inProgress.Remove(host);
        try
        {
            return HostReportParts.Assemble(host, delta);
        }
        catch (SerializationException e)
        {
            registry.Log.Error("failed to parse the state report from host {Host}: {Reason}", host, e.Message);
            return null;
        }
    }
}
