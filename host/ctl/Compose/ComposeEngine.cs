using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Compose;

/// <summary>Runs <c>docker</c> or <c>podman</c>.</summary>
internal sealed class ComposeEngine(CliEnvironment environment)
{
    public const string EngineVariable = "IPVLAND_ENGINE";
    public const string DriverVariable = "IPVLAND_DOCKER_DRIVER";

    private const string Docker = "docker";
    private const string Podman = "podman";

    public string Program { get; } = FindProgram(environment);

    public bool IsPodman => Program == Podman;

    /// <summary>The engine's name for ipvland's driver, which differs if <c>docker.socket</c> is set.</summary>
    public string Driver =>
        !IsPodman && environment.GetVariable(DriverVariable) is { Length: > 0 } name ? name : "ipvland";

    /// <summary>Variables to set for all later calls.</summary>
    public Dictionary<string, string?> Variables { get; } =
        new() { ["TERM"] = environment.TerminalType, ["PODMAN_COMPOSE_WARNING_LOGS"] = "false" };

    /// <summary>Runs the engine on this terminal, and returns its exit code.</summary>
    public async Task<int> Run(IEnumerable<string> arguments)
    {
        await environment.Out.FlushAsync();
        using var process = Start(arguments, captures: false);

        // The terminal sends Ctrl-C to both programs. Compose needs time to stop the containers.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, context => context.Cancel = true);
        using var termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
        {
            context.Cancel = true;
            process.SafeHandle.Signal(PosixSignal.SIGTERM);
        });
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    /// <returns>The output, or null if the engine fails.</returns>
    public async Task<string?> TryRead(params IEnumerable<string> arguments) =>
        await Capture(arguments) is (0, var output, _) ? output : null;

    /// <summary>Returns the output, and passes on the engine's warnings and its failure.</summary>
    public async Task<string> Read(params IEnumerable<string> arguments)
    {
        var (code, output, errors) = await Capture(arguments);

        // Without the plugin, Docker rejects Compose's options as its own.
        if (code != ExitCode.Success && !IsPodman && await TryRead("compose", "version") is null)
        {
            throw ComposeException.Refuse(
                "'docker compose version' fails. Install Docker's Compose plugin, version 2 or later. "
                    + "The separate program docker-compose 1 does not work."
            );
        }

        await environment.Error.WriteAsync(errors);
        ComposeException.ThrowIfFailed(code);
        return output;
    }

    public static string[] SplitLines(string? text) => (text ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static string FindProgram(CliEnvironment environment) =>
        environment.GetVariable(EngineVariable) switch
        {
            Docker => Docker,
            Podman => Podman,
            { Length: > 0 } other => throw ComposeException.Refuse(
                $"{EngineVariable}={other} must be docker or podman."
            ),
            _ => Array.Find([Docker, Podman], name =>
                (environment.GetVariable("PATH") ?? "")
                    .Split(':')
                    .Any(folder => File.Exists(Path.Combine(folder, name)))
            )
                ?? throw ComposeException.Refuse(
                    "neither docker nor podman is in PATH. Install one, with Docker Compose."
                ),
        };

    private async Task<(int Code, string Output, string Errors)> Capture(IEnumerable<string> arguments)
    {
        using var process = Start(arguments, captures: true);
        var (output, errors) = await process.ReadAllTextAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, output, errors);
    }

    private Process Start(IEnumerable<string> arguments, bool captures)
    {
        var start = new ProcessStartInfo(Program, arguments)
        {
            RedirectStandardOutput = captures,
            RedirectStandardError = captures,
        };
        foreach (var (name, value) in Variables)
            start.Environment[name] = value;
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw ComposeException.Refuse(
                $"cannot run {Program}: {Marshal.GetPInvokeErrorMessage(e.NativeErrorCode)}."
            );
        }
    }
}
