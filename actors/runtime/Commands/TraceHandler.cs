using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Runs a trace: starts a capture on the target's host, probes from the source's host, collects the capture and
/// diagnoses the result. A host that cannot be queried leaves its steps unverified.
/// </summary>
internal sealed class TraceHandler(NodeContext node)
{
    private static readonly TimeSpan TargetTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan SourceTimeout = TimeSpan.FromSeconds(12);

    /// <summary>Returns the name of the network that the probe is sent from, or the reason there is none.</summary>
    public static (string? Network, Refusal? Refusal) GetSourceNetwork(TraceCommand command, ReadModels models)
    {
        var (selection, refusal) = Select(command, models);
        return (selection is null ? null : StateItems.GetNetworkName(selection.Source.Network, models), refusal);
    }

    public async Task<Result<TraceReport>> Handle(TraceCommand command)
    {
        if (command.Port is < 1 or > ushort.MaxValue)
            return new Refusal(RefusalCodes.RequestInvalid, $"port {command.Port} is invalid. Use 1 to 65535.");
        var (selection, refusal) = Select(command, node.ReadModels);
        if (selection is not var (source, sourceAddress, target, targetAddress))
            return refusal!;

        var echoId = (ushort)Random.Shared.Next();
        var watch = target is null
            ? null
            : new TraceTargetQuery(new(target.Endpoint, targetAddress, sourceAddress), echoId, false);
        var targetEnd = watch is null
            ? TraceEnd.ForAddress(targetAddress)
            : await Query(target!, targetAddress, watch, TargetTimeout);
        var mtu = Math.Clamp(targetEnd.Facts?.Link?.Mtu ?? 0, 0, ushort.MaxValue);
        var probe = new TraceSourceQuery(
            new(source.Endpoint, sourceAddress, targetAddress),
            new(echoId, mtu, (ushort)(command.Port ?? 0)),
            PingsFromHost: target is null
        );
        var sourceEnd = await Query(source, sourceAddress, probe, SourceTimeout);
        if (watch is not null && targetEnd.Facts is not null)
            targetEnd = await Query(target!, targetAddress, watch with { IsAfterProbe = true }, TargetTimeout);
        return TraceDiagnosis.Diagnose(sourceEnd, targetEnd, command.Port ?? 0);
    }

    private static (TraceSelection? Selection, Refusal? Refusal) Select(TraceCommand command, ReadModels models)
    {
        var directory = models.Directory.Current;
        return TraceSelection.Select(command.From, command.To, text =>
            Ip.TryParse(text, out var address) ? directory.FindByAddress(address) : directory.FindByName(text)
        );
    }

    private async Task<TraceEnd> Query(
        DirectoryEntry entry,
        Ip address,
        IHostQuery<TraceFactsReply> query,
        TimeSpan timeout
    )
    {
        var end = new TraceEnd(
            entry.DisplayName,
            entry.Host == node.Host ? node.HostName : KnownMembers.GetName(entry.Host, node.ReadModels),
            StateItems.GetNetworkName(entry.Network, node.ReadModels),
            address
        );
        var result = await node.Queries.Ask(entry.Host, query, timeout);
        return result.Refusal is { } refusal
            ? end with
            {
                Failure = refusal.Text,
            }
            : end with
            {
                Facts = result.Value.Facts,
            };
    }
}
