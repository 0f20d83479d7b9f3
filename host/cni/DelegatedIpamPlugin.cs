using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;

namespace IpvlanActors.Cni;

/// <summary>Runs a delegated IPAM plugin with our configuration and parameters.</summary>
internal sealed class DelegatedIpamPlugin(Configuration configuration, CniInvocation call)
{
    public string Name => configuration.DelegatedIpamType;

    public JsonElement Add() => ParseJson(Run("ADD"));

    public void Run(string command, bool ignoreErrors)
    {
        try
        {
            Run(command);
        }
        catch (CniException) when (ignoreErrors)
        {
            // Ignore a failed rollback, so that the container runtime sees the error that caused the rollback.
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

        var output = ReadOutput(process);
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw CreateError(command, output, process.ExitCode);
    }

    private byte[] ReadOutput(Process process)
    {
        try
        {
            return BoundedInputReader.Read(process.StandardOutput.BaseStream, $"the output of {Name}");
        }
        catch (CniException)
        {
            process.Kill(); // it would otherwise block on the full pipe
            throw;
        }
    }

    private Process Start(string command)
    {
        var start = new ProcessStartInfo(FindExecutable())
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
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

    private string FindExecutable()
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

    private CniException CreateError(string command, byte[] output, int exitCode)
    {
        try
        {
            var error = ParseJson(output);
            return new(
                error.ReadInt32("code"),
                $"{Name} {command}: {error.ReadString("msg")}",
                error.ReadString("details")
            );
        }
        catch (CniException)
        {
            return new(CniCode.Other, $"{Name} {command} failed with exit code {exitCode}");
        }
    }

    private JsonElement ParseJson(byte[] output)
    {
        try
        {
            return JsonDocument.Parse(output).RootElement;
        }
        catch (JsonException)
        {
            throw new CniException(CniCode.DecodingFailure, $"IPAM plugin {Name} returned invalid JSON");
        }
    }
}
