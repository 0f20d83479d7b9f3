namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Admits remote requests to one listener, and closes their event streams when the credential stops being valid.
/// </summary>
internal sealed class RemoteAccess(RevocationListState revocations)
{
    public const string NoRevocationList =
        "this host has not received its cluster's revocation list, so it accepts no tokens or client certificates. "
        + "Use another host, or run 'ipvlanctl cluster status' on this one to find out why.";

    /// <summary>
    /// How long a request waits for the cluster's list of revoked credentials. In a normal start, the list arrives
    /// within this time after the listeners open.
    /// </summary>
    public static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(5);

    private const int MaxWaiting = 100;
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);
    private int _waiting;

    /// <summary>Returns whether a stream's credential is no longer valid. Always false for local callers.</summary>
    public static bool IsCredentialInvalid(HttpContext context) =>
        context.Features.Get<StreamCredential>()?.IsValid == false;

    /// <param name="authenticate">Validates the request's credential. Called repeatedly for a stream.</param>
    public async Task Serve(HttpContext context, Func<Authentication> authenticate, RequestDelegate next)
    {
        if (!revocations.IsKnown && authenticate().Caller is not null)
            await WaitForList(context.RequestAborted);

        // Read this first. If the revocation list arrived just after authentication, we would otherwise wrongly assume
        // that the credential was checked against it.
        var hasList = revocations.IsKnown;
        var (caller, error) = authenticate();
        if (caller is null)
        {
            context.Response.Headers.WWWAuthenticate = "Bearer";
            await Problems.From(RefusalCodes.Unauthorized, error).ExecuteAsync(context);
            return;
        }

        var refusal = hasList
            ? caller.Require(Operation.GetRole(context))
            : new(RefusalCodes.NotReady, NoRevocationList);
        if (refusal is not null)
        {
            await Problems.From(new Refused(refusal)).ExecuteAsync(context);
            return;
        }

        Principal.Current = caller;
        var isStream = context.GetEndpoint()?.Metadata.GetMetadata<Operation>() is { MessageTypes.Count: > 0 };
        await (isStream ? ServeStream(context, new(authenticate), next) : next(context));
    }

    private async Task WaitForList(CancellationToken cancel)
    {
        if (Interlocked.Increment(ref _waiting) <= MaxWaiting)
            await revocations.Wait(ListTimeout, cancel);
        Interlocked.Decrement(ref _waiting);
    }

    /// <summary>
    /// Serves an event stream and aborts it when its credential becomes invalid. The timer covers idle streams, while
    /// active ones also check <see cref="IsCredentialInvalid"/> before each write.
    /// </summary>
    private static async Task ServeStream(HttpContext context, StreamCredential credential, RequestDelegate next)
    {
        context.Features.Set(credential);
        var stream = next(context);
        using var timer = new PeriodicTimer(RecheckInterval);
        while (await Task.WhenAny(stream, timer.WaitForNextTickAsync(CancellationToken.None).AsTask()) != stream)
        {
            if (!credential.IsValid)
                context.Abort();
        }

        await stream;
    }

    private sealed class StreamCredential(Func<Authentication> authenticate)
    {
        public bool IsValid => authenticate().Caller is not null;
    }
}
