namespace IpvlanActors.Client.Connections;

/// <summary>A connection to any available host.</summary>
internal interface IConnection : IAsyncDisposable
{
    /// <returns>The reply, not yet validated.</returns>
    /// <exception cref="Akka.Actor.AskTimeoutException">No reply arrived in time.</exception>
    Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel);
}
