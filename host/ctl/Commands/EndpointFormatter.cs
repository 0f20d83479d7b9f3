using IpvlanActors.Ctl.Output;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Ctl.Commands;

/// <summary>Formats endpoints as tables and detail views.</summary>
internal static class EndpointFormatter
{
    public static ListCommandBuilder<EndpointSummary> List() =>
        new(
            c => c.EndpointSummary,
            "IDs",
            new("ENDPOINT ID", "id"),
            new("NAME", "name"),
            new("NETWORK", "network"),
            new("ADDRESSES", "addresses"),
            new("STATE", "state", "created", "joined", "degraded", "left", "failed"),
            new("SANDBOX", "sandbox")
        );

    public static void WriteDetail(EndpointDetail e, OutputTarget page) =>
        new Fields()
            .Add("Name", e.Name)
            .Add("ID", e.Id)
            .Add("Created", e.Created)
            .Add("Network", $"{e.Network} ({Table.ShortenId(e.NetworkId)})")
            .Add("State", e.Reason.Length == 0 ? e.State : $"{e.State}: {e.Reason}")
            .Add("Addresses", e.Addresses)
            .Add("Interface", e.IfName)
            .Add("Sandbox", e.Sandbox)
            .Add("Routes", e.Routes)
            .Add("Bandwidth", FormatBandwidth(e.Bandwidth))
            .Add("Note", e.Note)
            .Write(page);

    private static string? FormatBandwidth(EndpointBandwidth? limits) =>
        limits is null
            ? null
            : Bandwidth
                .Create(limits.IngressRate, limits.IngressBurst, limits.EgressRate, limits.EgressBurst)
                ?.ToString();
}
