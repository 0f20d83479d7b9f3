using Tmds.Linux;

namespace IpvlanActors.Daemon.Machine;

/// <summary>Terminates the process with SIGKILL, so no handlers run and nothing is flushed.</summary>
internal static class Crash
{
    public static void At(string point)
    {
        Console.Error.WriteLine($"crash point {point}");
        _ = LibC.kill(LibC.getpid(), LibC.SIGKILL);
        using var never = new ManualResetEvent(false);
        never.WaitOne(); // Block until the signal is delivered.
    }
}
