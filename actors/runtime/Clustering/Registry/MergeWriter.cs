using IpvlanActors.Domain.Recovery;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Journals the state that the registry recovers from hosts: per-network events first, then registry-wide ones. A
/// concurrent change repeats the merge. If a write fails, the registry restarts and hosts resend their state.
/// </summary>
internal sealed class MergeWriter(
    IRegistry registry,
    NodeContext node,
    Func<RegistrySnapshot, MergeResult> merge,
    Action<MergeResult> completed
)
{
    private readonly HashSet<NetworkId> _writing = [];
    private (RegistryState Basis, MergeResult Result) _current;
    private bool _isStale;

    /// <summary>While true, the registry defers requests and publishes nothing.</summary>
    public bool IsBusy { get; private set; }

    public void Start()
    {
        _isStale = true;
        if (IsBusy)
            return;
        IsBusy = true;
        Flush();
    }

    public void OnNetworkWritten(NetworkMergeWritten written)
    {
        _isStale |= !written.IsAccepted;
        if (_writing.Remove(written.Network) && _writing.Count == 0)
            WriteRegistry();
    }

    /// <summary>Waits for pending journal writes by queuing an empty command behind them.</summary>
    private void Flush() =>
        registry.Decide(
            new ApplyRegistryMerge(node.Now(), registry.PendingState, []),
            PersistCallback.OnSuccess(WriteNetworks)
        );

    private void WriteNetworks()
    {
        _isStale = false;
        var snapshot = registry.Snapshot;
        _current = (snapshot.State, merge(snapshot));
        foreach (var events in _current.Result.NetworkEvents)
        {
            _writing.Add(events.Key);
            registry
                .GetNetworkActor(events.Key)
                .Tell(new WriteNetworkMerge(new(node.Now(), snapshot.Journal(events.Key).State, [.. events])));
        }

        if (_writing.Count == 0)
            WriteRegistry();
    }

    private void WriteRegistry()
    {
        if (_isStale)
            Flush();
        else
            registry.Decide(new ApplyRegistryMerge(node.Now(), _current.Basis, _current.Result.RegistryEvents), Finish);
    }

    private void Finish(Refusal? refusal)
    {
        if (RefusalCodes.HasStopped(refusal?.Code))
            return;
        if (refusal is not null || _isStale)
        {
            Flush();
            return;
        }

        IsBusy = false;
        completed(_current.Result);
    }
}
