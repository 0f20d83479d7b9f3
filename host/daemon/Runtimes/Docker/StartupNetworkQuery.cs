using IpvlanActors.Api.Docker;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Reads the names of Docker's networks while the node starts. A busy dockerd answers late, but a starting one calls
/// the plugin and answers only after the node is ready. A call to the plugin therefore shortens the wait.
/// </summary>
/// <param name="pluginCalled">Completes when dockerd calls the plugin, or immediately if that is off.</param>
internal sealed class StartupNetworkQuery(string socket, Task pluginCalled, TimeProvider clock, ILoggingAdapter log)
{
    private static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(20);

    /// <inheritdoc cref="DockerNetworkLister"/>
    public async Task<Dictionary<string, string>?> Run(bool isRequired)
    {
        using var api = new DockerApi(socket, Timeout.InfiniteTimeSpan);
        if (!api.HasSocket)
            return null;
        var (shortWait, longWait) = (Task.Delay(ShortWait, clock), Task.Delay(LongWait, clock));
        var listing = List(api);
        await Task.WhenAny(listing, shortWait);
        if (!listing.IsCompleted && isRequired && !pluginCalled.IsCompleted)
        {
            log.Info("waiting up to {Seconds} s for dockerd to list its networks", LongWait.TotalSeconds);
            await Task.WhenAny(listing, longWait, pluginCalled);
        }

        return listing.IsCompleted ? await listing : null;
    }

    private static async Task<Dictionary<string, string>?> List(DockerApi api)
    {
        try
        {
            return (await api.ListNetworks()).ToDictionary(n => n.Id!, n => n.Name);
        }
        catch (Exception)
        {
            return null; // DockerObserver retries, and logs the cause.
        }
    }
}
