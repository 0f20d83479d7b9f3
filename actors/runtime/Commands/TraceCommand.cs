using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.ServiceAddresses;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Checks the path from a container on any host to a container or an address. Changes nothing.</summary>
/// <param name="From">A container's name or address.</param>
/// <param name="To">A container's name, or any unicast address.</param>
/// <param name="Port">A TCP port to connect to as well, or null.</param>
public sealed record TraceCommand(string From, string To, int? Port = null)
    : ClientCommand<TraceReport>(CommandQueue.Traces, IsMutating: false)
{
    private static readonly TimeSpan TargetTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan SourceTimeout = TimeSpan.FromSeconds(12);

    /// <summary>Returns the network that the probe is sent from.</summary>
    protected override Result<string>? GetTargetNetwork(IClusterModels models)
    {
        var (selection, refusal) = Select(models);
        return selection is null ? refusal! : StateItems.GetNetworkName(selection.Source.Network, models);
    }

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("from", From), ("to", To));

    public override async Task<Result<TraceReport>> Handle(CommandContext context)
    {
        if (Port is < 1 or > ushort.MaxValue)
            return new Refusal(RefusalCodes.RequestInvalid, $"port {Port} is invalid. Use 1 to 65535.");
        var (selection, refusal) = Select(context.Models);
        if (selection is null)
            return refusal!;
        var (source, target) = await Probe(context.Node, selection, (ushort)(Port ?? 0), measuresLoss: true);
        var report = TraceDiagnosis.Diagnose(
            source,
            target,
            Port ?? 0,
            context.Models.GetSpec(selection.Source.Network),
            selection.Target is { } entry ? context.Models.GetSpec(entry.Network) : null
        );
        return AddServiceStep(AddPolicyStep(report, selection, context), selection.TargetAddress, context.Models);
    }

    private static TraceReport AddServiceStep(TraceReport report, Ip address, ReadModels models)
    {
        if (!ServiceConditions.GetAll(models).Any(s => s.Service.Address == address))
            return report;
        var step = models.Directory.Current.FindHolder(address) is { } holder
            ? new TraceStep(
                StepNames.ServiceAddress,
                StepStatus.Ok,
                $"{address} is held by {DirectoryListing.Describe(holder, models)}",
                ""
            )
            : new(StepNames.ServiceAddress, StepStatus.Broken, $"{address} has no holder", "Run 'ipvlanctl status'.");
        return report with { Steps = report.Steps.Insert(0, step) };
    }

    private TraceReport AddPolicyStep(TraceReport report, TraceSelection selection, CommandContext context)
    {
        if (!context.Models.Policy.IsActive)
            return report;
        var (input, host) = (context.Models.Policy.GetInput(), selection.Source.Host);
        var addresses =
            host == input.Host
                ? input.HostAddresses
                : context.Models.OtherHosts.Current.Where(a => a.Value == host).Select(a => a.Key);
        return PolicyStep.AddTo(report, new(input), selection, (ushort)(Port ?? 0), addresses);
    }

    /// <summary>
    /// Starts a capture on the target's host, probes from the source's host, and collects the capture. An end whose
    /// host cannot be queried has no state.
    /// </summary>
    /// <param name="mtu">The largest packet size to test, or null for the MTU of the links.</param>
    public static async Task<(TraceEnd Source, TraceEnd Target)> Probe(
        NodeContext node,
        TraceSelection selection,
        ushort port = 0,
        int? mtu = null,
        bool measuresLoss = false
    )
    {
        var (source, sourceAddress, target, targetAddress) = selection;
        var echoId = (ushort)Random.Shared.Next();
        var watch = target is null
            ? null
            : new TraceTargetQuery(new(target.Endpoint, targetAddress, sourceAddress), echoId, false);
        var targetEnd = watch is null
            ? TraceEnd.ForAddress(targetAddress)
            : await Query(node, target!, targetAddress, watch, TargetTimeout);
        mtu ??= Math.Clamp(targetEnd.State?.Link?.Mtu ?? 0, 0, ushort.MaxValue);
        var probe = new TraceSourceQuery(
            new(source.Endpoint, sourceAddress, targetAddress),
            new(echoId, mtu.Value, port) { MeasuresLoss = measuresLoss },
            PingsFromHost: target is null
        );
        var sourceEnd = await Query(node, source, sourceAddress, probe, SourceTimeout);
        if (watch is not null && targetEnd.State is not null)
        {
            targetEnd = await Query(node, target!, targetAddress, watch with { IsAfterProbe = true }, TargetTimeout);
        }

        return (sourceEnd, targetEnd);
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.Trace,
            request => new TraceCommand(
                request.Trace.From,
                request.Trace.To,
                request.Trace.HasPort ? request.Trace.Port : null
            ),
            ClientReplies.ToProto
        );

    /// <summary>A join is acknowledged shortly before the directory lists its endpoint.</summary>
    private static ImmutableArray<DirectoryEntry> FindUnpublished(string text, HostView view) =>
        [
            .. from endpoint in view.Endpoints.Values
            where view.Host.Id is not null
            where
                Ip.TryParse(text, out var address)
                    ? endpoint.Addresses.Any(a => a.Address == address)
                    : endpoint.Names.Matches(text, endpoint.Name)
            select DirectoryEntry.From(view.Host.Id!.Value, endpoint, view.Host.BootId),
        ];

    private (TraceSelection? Selection, Refusal? Refusal) Select(IClusterModels models)
    {
        var directory = models.Directory.Current;
        return TraceSelection.Select(From, To, text =>
            (Ip.TryParse(text, out var address) ? Find(address) : ScopedNames.Find(text, models)) is [_, ..] found
                ? found
                : FindUnpublished(text, models.View.Current)
        );

        // With NAT, a service address belongs to the host.
        ImmutableArray<DirectoryEntry> Find(Ip address) =>
            directory.FindHolder(address) is { } holder && models.GetSpec(holder.Network) is { HasNat: false }
                ? [holder]
                : directory.FindByAddress(address);
    }

    private static async Task<TraceEnd> Query(
        NodeContext node,
        DirectoryEntry entry,
        Ip address,
        IHostQuery<TraceStateReply> query,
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
                IsHostUnreachable = refusal.Code == RefusalCodes.HostUnreachable,
            }
            : end with
            {
                State = result.Value.State,
            };
    }
}
