using System.CommandLine;
using System.Text.Json;
using IpvlanActors.Daemon.Health;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland doctor</c>: checks the machine, configuration and journal when the node is not running or cannot start.
/// Changes nothing, and exits with code 1 if it finds an error.
/// </summary>
internal static class DoctorCommand
{
    public static Command Build()
    {
        var config = new Option<string?>("--config")
        {
            Description = "Configuration file of the node.",
            HelpName = "FILE",
        };
        var data = new Option<string?>("--data") { Description = "Data directory of the node.", HelpName = "DIR" };
        var format = CommandSupport.CreateFormatOption();
        var command = new Command(
            "doctor",
            "Diagnose why ipvland cannot run on this host. If it is running, use 'ipvlanctl doctor'."
        )
        {
            config,
            data,
            format,
        };
        command.SetAction(
            async (parsed, _) =>
                await Run(
                    parsed.GetValue(config),
                    parsed.GetValue(data),
                    parsed.GetValue(format) == "json",
                    Console.Out
                )
        );
        return command;
    }

    internal static async Task<int> Run(string? config, string? data, bool json, TextWriter output)
    {
        var report = await RunChecks(config, data);
        if (json)
            await output.WriteLineAsync(JsonSerializer.Serialize(report, ContractJson.Default.DoctorReport));
        else
            PrintReport(report, output);
        return report.Healthy ? 0 : 1;
    }

    private static async Task<DoctorReport> RunChecks(string? config, string? data)
    {
        try
        {
            var settings = DaemonSettings.Read(
                HoconFiles.Load(config ?? NodeCommand.FindConfigFile(), Environment.GetEnvironmentVariables()),
                data,
                socket: null
            );
            return await Doctor.RunOfflineChecks(settings);
        }
        catch (ConfigException e)
        {
            return Doctor.CreateReport([
                CheckResult.Error("config", e.Message, "ipvland cannot start until this is fixed."),
            ]);
        }
    }

    private static void PrintReport(DoctorReport report, TextWriter output)
    {
        var width = report.Findings.Max(f => f.Check.Length);
        foreach (var finding in report.Findings)
        {
            output.WriteLine($"{finding.Level, -7}   {finding.Check.PadRight(width)}   {finding.Text}");
            if (finding.Advice.Length > 0)
                output.WriteLine($"{"", -7}   {"".PadRight(width)}   -> {finding.Advice}");
        }
    }
}
