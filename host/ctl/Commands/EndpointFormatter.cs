using System.Globalization;
using System.Text.Json;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Ctl.Commands;

/// <summary>Formats endpoints as tables and detail views.</summary>
internal static class EndpointFormatter
{
    public static ListCommandBuilder<EndpointSummary> List() =>
        new(c => c.EndpointSummary, "IDs", EndpointSummary.Columns);

    /// <param name="at">The option that selects a past time, or null for the present.</param>
    public static ListCommandBuilder<EndpointSummary> ListAllHosts(ReplayOption? at = null) =>
        new(c => c.EndpointSummary, "IDs", EndpointSummary.AllHostsColumns)
        {
            Formatters =
            {
                ["state"] = FormatState,
                ["names"] = row => JsonFields.FormatCell(row, false, "names", "aliases"),
            },
            WriteNotes = at is null ? WriteHostNotes : null,
            RowsProperty = at is null ? "" : "endpoints",
            Replay = at,
        };

    public static void WriteDetail(EndpointDetail e, OutputTarget page) =>
        new Fields()
            .Add("Name", e.Name)
            .Add("ID", e.Id)
            .Add("Runtime", e.Names?.Runtime)
            .Add("Container", e.DisplayName == e.Name ? null : e.DisplayName)
            .Add("Aliases", e.Names?.Aliases ?? [])
            .Add("Labels", e.Names?.Labels ?? [])
            .Add("Compose", e.Names is { Service.Length: > 0 } names ? $"{names.Service} in {names.Project}" : null)
            .Add("Created", e.Created)
            .Add("Network", $"{e.Network} ({Table.ShortenId(e.NetworkId)})")
            .Add("State", e.Reason.Length == 0 ? e.State : $"{e.State}: {e.Reason}")
            .Add("Addresses", e.Addresses)
            .Add("Service addresses", e.ServiceAddresses ?? [])
            .Add("Interface", e.IfName)
            .Add("MAC address", e.Mac)
            .Add("Sandbox", e.Sandbox)
            .Add("Routes", e.Routes)
            .Add("Lease", e.Lease is { } lease ? FormatLease(lease) : null)
            .Add("Client ID", e.Lease?.ClientId)
            .Add("DNS servers", e.Lease?.DnsServers ?? [])
            .Add("DNS search", e.Lease?.SearchDomains ?? [])
            .Add("Ports", e.Ports ?? [])
            .Add("Bandwidth", FormatBandwidth(e.Bandwidth))
            .Add("Differences", e.Differences)
            .Add("Note", e.Note)
            .Write(page);

    private static string FormatLease(EndpointLease lease) =>
        lease.Reason.Length > 0
            ? $"{lease.State}: {lease.Reason}"
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{lease.State}, from {lease.Server} until {lease.Expires:u}"
            );

    private static string FormatState(JsonElement row) =>
        JsonFields.GetValue(row, "stale").ValueKind == JsonValueKind.True
            ? "stale"
            : JsonFields.Format(JsonFields.GetValue(row, "state"));

    public static Task<int> WriteHostNotes(Session session) =>
        session.SendAndHandle(HttpMethod.Get, "v1/directory/hosts", null, body =>
        {
            foreach (var host in Session.Read(body, c => c.IReadOnlyListDirectoryHost).Where(h => h.Reason.Length > 0))
                session.WriteNote(host.Reason);
            return ExitCode.Success;
        });

    private static string? FormatBandwidth(EndpointBandwidth? limits) =>
        limits is null
            ? null
            : Bandwidth
                .Create(limits.IngressRate, limits.IngressBurst, limits.EgressRate, limits.EgressBurst)
                ?.ToString();
}
