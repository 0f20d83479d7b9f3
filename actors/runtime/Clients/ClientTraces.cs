using IpvlanActors.Domain.Tracing;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Maps traces to the client protocol.</summary>
internal static class ClientTraces
{
    public static Wire.Reply ToProto(TraceReport report) =>
        new()
        {
            Trace = new()
            {
                Outcome = report.Outcome,
                From = ToProto(report.Source),
                To = ToProto(report.Target),
                Steps = { report.Steps.Select(ToProto) },
            },
        };

    private static Wire.TraceEnd ToProto(TraceEnd end) =>
        new()
        {
            Name = end.Name,
            Host = end.Host,
            Network = end.Network,
            Address = end.Address.ToString(),
        };

    private static Wire.TraceStep ToProto(TraceStep step) =>
        new()
        {
            Name = step.Name,
            Status = step.StatusName,
            Text = step.Text,
            Fix = step.Fix,
        };
}
