namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Shuts servers down gracefully by completing the requests in progress. Otherwise clients would have to retry, and a
/// broken connection would look like a crash.
/// </summary>
internal static class ServerShutdown
{
    /// <summary>
    /// Long enough to connect a container, which takes milliseconds. Requests that wait for another host can take a
    /// minute and must be retried.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(3);

    /// <summary>Stops accepting connections, closes event streams and completes the requests in progress.</summary>
    /// <param name="servers">The servers to stop. Null entries are ignored.</param>
    public static async Task Drain(params WebApplication?[] servers)
    {
        using var deadline = new CancellationTokenSource(GracePeriod);
        await Task.WhenAll(servers.OfType<WebApplication>().Select(server => Stop(server, deadline.Token)));
    }

    private static async Task Stop(WebApplication server, CancellationToken deadline)
    {
        try
        {
            await server.StopAsync(deadline);
        }
        catch (OperationCanceledException)
        {
            // The remaining requests are aborted.
        }
    }
}
