namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Shuts servers down gracefully by completing the requests in progress. Otherwise clients would have to retry, and a
/// broken connection would look like a crash.
/// </summary>
internal static class LastAnswers
{
    /// <summary>
    /// Long enough for joins, which take milliseconds. Requests that wait for another host can take a minute and must
    /// be retried.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>Stops accepting connections, closes event streams and completes the requests in progress.</summary>
    /// <param name="servers">The servers to stop. Null entries are ignored.</param>
    public static async Task Give(params WebApplication?[] servers)
    {
        using var over = new CancellationTokenSource(Patience);
        await Task.WhenAll(servers.OfType<WebApplication>().Select(server => Stop(server, over.Token)));
    }

    private static async Task Stop(WebApplication server, CancellationToken over)
    {
        try
        {
            await server.StopAsync(over);
        }
        catch (OperationCanceledException)
        {
            // The remaining requests are aborted.
        }
    }
}
