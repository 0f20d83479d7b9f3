using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>Detects networks that disappear, even temporarily, from a host that has kept its data.</summary>
internal static class NetworkLossMonitor
{
    /// <param name="networks">Networks that must stay listed on the host.</param>
    /// <param name="until">Monitoring stops when this task completes.</param>
    /// <returns>A message naming the first network that disappeared, or null.</returns>
    public static async Task<string?> Run(LabMachine survivor, IReadOnlyList<string> networks, Task until)
    {
        while (!until.IsCompleted)
        {
            if (await TryListNetworks(survivor) is { } listed && networks.Except(listed).FirstOrDefault() is { } lost)
                return $"network {lost} disappeared from {survivor.Name} at {DateTimeOffset.UtcNow:HH:mm:ss}";
            await Task.Delay(250);
        }

        return null;
    }

    private static async Task<IEnumerable<string>?> TryListNetworks(LabMachine machine)
    {
        try
        {
            return machine.Daemon.Running ? (await machine.Ctl.Networks()).Select(n => n.Name) : null;
        }
        catch (LabException)
        {
            return null; // RoundChecker reports a daemon that stays down.
        }
    }
}
