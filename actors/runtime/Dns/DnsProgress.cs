using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Runtime.Dns;

/// <summary>Lets a join wait for the DNS service, so that a container's first lookup finds other containers.</summary>
public sealed class DnsProgress
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly ChangeSignal _changed = new();
    private volatile HostView? _applied;

    public DnsPolicyState Policy { get; } = new();

    /// <summary>
    /// Returns whether a network's containers get a listener. The kernel records the audited queries of other runtimes.
    /// </summary>
    public static bool NeedsListener(NetworkSpec? spec, bool isDocker) =>
        spec is not null
        && (
            spec.HasDns
            || (PolicyOption.GetValue(spec), isDocker) is (PolicyOption.Closed, _) or (PolicyOption.Audit, true)
        );

    /// <summary>Records that the service has handled every endpoint in a view, successfully or not.</summary>
    public void Report(HostView applied) => Set(applied);

    /// <summary>Records that no service is running, so that joins do not wait.</summary>
    public void Stop() => Set(null);

    /// <summary>Waits until the service has handled a join. A service that hangs does not fail the join.</summary>
    public async Task WaitFor(EndpointState joined)
    {
        for (Task? deadline = null; deadline?.IsCompleted != true; )
        {
            var change = _changed.Next;
            if (_applied is not { } view || Includes(view, joined))
                return;
            await Task.WhenAny(change, deadline ??= Task.Delay(MaxWait));
        }
    }

    private static bool Includes(HostView view, EndpointState joined) =>
        view.Endpoints.GetValueOrDefault(joined.Endpoint) is { IsJoined: true } seen && seen.Joined == joined.Joined;

    private void Set(HostView? applied)
    {
        _applied = applied;
        _changed.Raise();
    }
}
