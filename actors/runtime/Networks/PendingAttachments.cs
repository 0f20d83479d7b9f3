namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// The networks that this host has yet to attach or update, and why it has not succeeded. Runs inside
/// <see cref="NetworksActor"/>.
/// </summary>
internal sealed class PendingAttachments(NodeContext node, HostNetworkActors networks, ILoggingAdapter log)
{
    private readonly Dictionary<NetworkId, Attach> _pending = [];

    public IEnumerable<NetworkId> Networks => _pending.Keys;

    public bool Contains(NetworkId network) => _pending.ContainsKey(network);

    /// <summary>Starts applying a definition, unless it is applied or pending already.</summary>
    public void Add(Attach attach)
    {
        if (
            !IsApplied(attach.Network, attach.Spec)
            && !attach.Spec.Equals(_pending.GetValueOrDefault(attach.Network)?.Spec)
        )
        {
            Send(attach);
        }
    }

    public void Remove(NetworkId network)
    {
        _pending.Remove(network);
        node.ReadModels.AttachFailures.Current = node.ReadModels.AttachFailures.Current.Remove(network);
    }

    /// <summary>Retries the requests that have failed, or whose actor has stopped.</summary>
    public void Retry()
    {
        var failures = node.ReadModels.AttachFailures.Current;
        foreach (
            var attach in _pending
                .Values.Where(a => failures.ContainsKey(a.Network) || !networks.Contains(a.Network))
                .ToList()
        )
        {
            Send(attach);
        }
    }

    public void OnResult(AttachResult result)
    {
        var (network, failures) = (result.Network, node.ReadModels.AttachFailures);
        if (!_pending.TryGetValue(network, out var attach))
            return;
        if (IsApplied(network, attach.Spec))
        {
            Remove(network);
        }
        else if (result.Refusal is null && node.View.Current.Networks.ContainsKey(network))
        {
            Send(attach); // An earlier revision was still being attached.
        }
        else if (result.Refusal is { } refusal && failures.Current.GetValueOrDefault(network) != refusal)
        {
            log.Warning("cannot attach network {Name} yet: {Refusal}", attach.Spec.Name, refusal.Text);
            failures.Current = failures.Current.SetItem(network, refusal);
        }
    }

    private bool IsApplied(NetworkId network, NetworkSpec spec) =>
        node.View.Current.Networks.GetValueOrDefault(network)?.Spec is { } local && !spec.Supersedes(local);

    private void Send(Attach attach)
    {
        _pending[attach.Network] = attach;
        networks.GetOrStart(attach.Network).Tell(attach);
    }
}
