using System.Diagnostics;
using Xunit;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>A test that is skipped unless it runs as root on a kernel with ipvlan, 802.1q and dummy links.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LabFactAttribute : FactAttribute
{
    public LabFactAttribute() => Skip = Machine.SkipReason;
}

/// <summary>The theory variant of <see cref="LabFactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LabTheoryAttribute : TheoryAttribute
{
    public LabTheoryAttribute() => Skip = Machine.SkipReason;
}

/// <summary>Like <see cref="LabFactAttribute"/>, but also requires Docker.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class DockerFactAttribute : FactAttribute
{
    public DockerFactAttribute() => Skip = Machine.DockerSkipReason;
}

/// <summary>The theory variant of <see cref="DockerFactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class DockerTheoryAttribute : TheoryAttribute
{
    public DockerTheoryAttribute() => Skip = Machine.DockerSkipReason;
}

internal static class Machine
{
    /// <summary>How many times longer everything takes under User-Mode Linux or on an emulated CPU.</summary>
    private static readonly int Slowdown =
        IsEmulated ? 12
        : Environment.GetEnvironmentVariable("UMLAB") is not null ? 4
        : 1;

    private static readonly Lazy<string?> Reason = new(Probe);

    /// <summary>Whether QEMU emulates the CPU.</summary>
    public static bool IsEmulated => Environment.GetEnvironmentVariable("VMLAB") is not null;

    /// <summary>The reason to skip tests that need root and kernel ipvlan support, or null if they can run.</summary>
    public static string? SkipReason => Reason.Value;

    /// <summary>The reason to skip Docker tests, or null if they can run.</summary>
    public static string? DockerSkipReason => GetSkipReason(Docker.Dockerd.Programs);

    /// <summary>Returns the reason to skip a lab test that needs programs, or null if it can run.</summary>
    /// <param name="programs">Absolute paths, or names to find on the PATH.</param>
    public static string? GetSkipReason(params string[] programs)
    {
        var folders = Environment.GetEnvironmentVariable("PATH")?.Split(':') ?? ["/"];
        var missing = Array.Find(programs, p => !folders.Any(f => File.Exists(Path.Combine(f, p))));
        return SkipReason
            ?? (missing is null ? null : $"{missing} not found. Run 'tests/run lab --full', which installs it.");
    }

    /// <summary>
    /// Returns a timeout scaled for this machine. <paramref name="seconds"/> is the worst case on a busy normal
    /// machine.
    /// </summary>
    public static TimeSpan ScaleTimeout(double seconds) => TimeSpan.FromSeconds(Slowdown * seconds);

    /// <summary>The directory for logs, or null if they are not kept.</summary>
    public static string? ResultsDirectory => Environment.GetEnvironmentVariable("IPVLAND_LAB_RESULTS");

    /// <summary>The repository root.</summary>
    public static string Repository { get; } = FindRepositoryRoot();

    /// <summary>The output directory of host/build.</summary>
    public static string BinDirectory { get; } =
        Environment.GetEnvironmentVariable("IPVLAND_BIN") ?? Path.Combine(Repository, "out", "bin");

    private static string? Probe()
    {
        if (Environment.UserName != "root")
            return "needs root to create network namespaces and links";
        const string Script =
            "ip link add d0 type dummy && ip link add link d0 name d0.2 type vlan id 2 && ip link add link d0 name "
            + "i0 type ipvlan mode l3";
        var start = new ProcessStartInfo("unshare", ["--net", "sh", "-c", Script])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        };
        using var probe = Process.Start(start)!;
        var stderr = probe.StandardError.ReadToEnd().Trim();
        probe.WaitForExit();
        return probe.ExitCode == 0
            ? null
            : $"the running kernel cannot create dummy, 802.1q and ipvlan links: {stderr}";
    }

    private static string FindRepositoryRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "IpvlanActors.sln")))
        {
            folder = Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("IpvlanActors.sln not found in any parent directory.");
        }

        return folder;
    }
}
