using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;

namespace IpvlanActors.Cni;

/// <summary>Runs a delegated IPAM plugin with our configuration and parameters.</summary>
internal sealed class Delegate(Configuration configuration, Call call)
{
    public string Name => configuration.ForeignIpam;

    public JsonElement Add() => JsonOf(Run("ADD"));

    public void Run(string command, bool mayFail)
    {
        try
        {
            Run(command);
        }
        catch (CniException) when (mayFail)
        {
            // This is cleanup. The runtime must see the original error.
        }
    }

    private byte[] Run(string command)
    {
        using var process = Start(command);
        try
        {
            process.StandardInput.BaseStream.Write(configuration.Bytes);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The plugin closed stdin early. Its output contains the reason.
        }

        var output = AnswerOf(process);
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw Failed(command, output, process.ExitCode);
    }

    private byte[] AnswerOf(Process process)
    {
        try
        {
            return Input.Read(process.StandardOutput.BaseStream, $"the output of {Name}");
        }
        catch (CniException)
        {
            process.Kill(); // it would otherwise block on the full pipe
            throw;
        }
    }

    private Process Start(string command)
    {
        var start = new ProcessStartInfo(Find()) { RedirectStandardInput = true, RedirectStandardOutput = true };
        foreach (
            var (name, value) in new[]
            {
                ("CNI_COMMAND", command),
                ("CNI_CONTAINERID", call.ContainerId),
                ("CNI_NETNS", call.Netns),
                ("CNI_IFNAME", call.IfName),
                ("CNI_ARGS", call.Args),
                ("CNI_PATH", call.Path),
            }
        )
        {
            start.Environment[name] = value;
        }

        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new CniException(
                CniCode.Io,
                $"failed to run IPAM plugin {start.FileName} (errno {e.NativeErrorCode})"
            );
        }
    }

    private string Find()
    {
        if (Name.Contains('/', StringComparison.Ordinal))
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"ipam.type: '{Name}' must be a plugin name, not a path. Add the plugin's directory to CNI_PATH"
            );
        }

        return call.Path.Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Select(folder => Path.Combine(folder, Name))
            .FirstOrDefault(File.Exists)
            ?? throw new CniException(
                CniCode.Environment,
                $"ipam.type: plugin {Name} not found in CNI_PATH ({call.Path}). Install it with "
                    + "'apt install containernetworking-plugins', or omit ipam to let ipvland allocate addresses"
            );
    }

    private CniException Failed(string command, byte[] output, int exit)
    {
        try
        {
            var error = JsonOf(output);
            return new(error.Number("code"), $"{Name} {command}: {error.Text("msg")}", error.Text("details"));
        }
        catch (CniException)
        {
            return new(CniCode.Other, $"{Name} {command} failed with exit code {exit}");
        }
    }

    private JsonElement JsonOf(byte[] output)
    {
        try
        {
            return JsonDocument.Parse(output).RootElement;
        }
        catch (JsonException)
        {
            throw new CniException(CniCode.Undecodable, $"IPAM plugin {Name} returned invalid JSON");
        }
    }
}
