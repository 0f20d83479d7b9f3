using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace IpvlanActors.Ctl.Docker;

/// <summary>The output of <c>docker migrate</c>.</summary>
/// <param name="Driver">The network's driver afterwards.</param>
/// <param name="Result"><c>planned</c>, <c>migrated</c>, <c>rolled-back</c> or <c>unchanged</c>.</param>
internal sealed record MigrationReport(string Network, string Driver, string Result, List<ContainerOutcome> Containers)
{
    public const string Planned = "planned";
    public const string Migrated = "migrated";
    public const string RolledBack = "rolled-back";
    public const string Unchanged = "unchanged";

    public void Write(Session session)
    {
        if (session.Json)
        {
            session.Out.Write(
                JsonText.Format(JsonSerializer.SerializeToUtf8Bytes(this, ReportJson.Default.MigrationReport))
            );
            return;
        }

        var summary = Result switch
        {
            Planned => $"Network {Network} can move to driver {Driver}. Nothing was changed.",
            Migrated => $"Network {Network} now uses driver {Driver}.",
            RolledBack => $"Network {Network} was rolled back to driver {Driver}.",
            _ => $"Network {Network} already uses driver {Driver}.",
        };
        session.Out.WriteLine(Table.Sanitize(summary));
        if (Containers.Count == 0)
            return;
        var table = new Table("CONTAINER", "STATE", "ADDRESSES", "ALIASES", "INTERRUPTION");
        foreach (var c in Containers)
            table.Add(c.Name, c.State, FormatList(c.Addresses), FormatList(c.Aliases), FormatInterruption(c));
        table.Write(session.Page);
    }

    private static string FormatList(List<string> values) => values.Count == 0 ? "-" : string.Join(",", values);

    private static string FormatInterruption(ContainerOutcome container) =>
        container.InterruptionSeconds is { } seconds
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{(container.IsUpperBound ? "at most " : "")}{seconds:0.00} s"
            )
            : "-";
}

/// <param name="State"><c>running</c>, <c>stopped</c> or <c>removed</c>.</param>
internal sealed record ContainerOutcome(
    string Id,
    string Name,
    string State,
    List<string> Addresses,
    List<string> Aliases
)
{
    public const string Removed = "removed";
    public const string Stopped = "stopped";

    /// <summary>How long a running container was disconnected, or null if this run did not connect it.</summary>
    public double? InterruptionSeconds { get; init; }

    /// <summary>Whether an earlier run disconnected it, so that the time is measured from that run's start.</summary>
    public bool IsUpperBound { get; init; }

    public static string GetState(bool isRunning) => isRunning ? "running" : Stopped;

    /// <summary>Omits the short container ID, which Docker adds to the aliases before version 26.</summary>
    public static ContainerOutcome Of(MigratedContainer container, string state) =>
        new(
            container.Id,
            container.Name,
            state,
            [.. container.Settings.Addresses.All],
            [.. (container.Settings.Aliases ?? []).Where(a => a != Table.ShortenId(container.Id))]
        );
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(MigrationReport))]
internal sealed partial class ReportJson : JsonSerializerContext;
