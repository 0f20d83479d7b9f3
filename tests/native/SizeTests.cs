namespace IpvlanActors.Tests.Native;

/// <summary>Compares the native daemon with its recorded size. Run from the repository root after host/build.</summary>
internal static class SizeTests
{
    /// <summary>The bytes of the daemon for x64, with fault injection.</summary>
    private const long RecordedSize = 98_932_632;

    private const int MaxGrowthPercent = 5;

    public static Task Daemon_has_not_grown()
    {
        var size = new FileInfo("out/bin/ipvland").Length;
        Console.Out.WriteLine($"out/bin/ipvland has {size:N0} bytes");
        return size * 100 < RecordedSize * (100 + MaxGrowthPercent)
            ? Task.CompletedTask
            : throw new TestFailedException(
                $"out/bin/ipvland has {size:N0} bytes, at least {MaxGrowthPercent} % more than {RecordedSize:N0}. "
                    + "Find the cause as host/README.md describes, or record the size in tests/native/SizeTests.cs."
            );
    }
}
