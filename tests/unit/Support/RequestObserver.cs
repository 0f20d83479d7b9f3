using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>Detects the next request that reaches a running web server.</summary>
internal sealed class RequestObserver : IObserver<KeyValuePair<string, object?>>
{
    private readonly TaskCompletionSource<CancellationToken> _started = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );

    /// <returns>A token that is cancelled when the server detects that the client has disconnected.</returns>
    public static async Task<CancellationToken> WaitForRequest(WebApplication server)
    {
        var observer = new RequestObserver();
        using var subscription = server.Services.GetRequiredService<DiagnosticListener>().Subscribe(observer);
        return await observer._started.Task.WaitAsync(TimeSpan.FromSeconds(30));
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "Microsoft.AspNetCore.Hosting.HttpRequestIn.Start", Value: HttpContext context })
            _started.TrySetResult(context.RequestAborted);
    }

    public void OnError(Exception error) => _started.TrySetException(error);

    public void OnCompleted() => _started.TrySetCanceled();
}
