using System.Runtime.Versioning;
using IpvlanActors.Ctl;

[assembly: SupportedOSPlatform("linux")]

// System.Console would read terminfo before the first write and permanently switch the terminal's keypad mode. Neither
// is needed, so hide TERM from it and write to the raw streams.
var terminal = Environment.GetEnvironmentVariable("TERM");
Environment.SetEnvironmentVariable("TERM", null);
using var error = new StreamWriter(Console.OpenStandardError()) { AutoFlush = true };
try
{
    var output = new StreamWriter(Console.OpenStandardOutput());
    var code = await CommandLine.Invoke(args, new CliEnvironment(output, error) { TerminalType = terminal });
    await output.FlushAsync();
    return code;
}
catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
{
    // The disk is full or the stream is closed. Requests already sent to the node still took effect.
    await error.WriteLineAsync("ipvlanctl: failed to write output [output]");
    return ExitCode.Refused;
}
