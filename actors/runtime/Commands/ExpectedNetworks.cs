using System.Collections.Concurrent;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Serves clients such as CNI that describe the network they expect. Creates the network on first use if requested, and
/// otherwise compares it with the description.
/// </summary>
internal sealed class ExpectedNetworks(NodeContext node, CreateNetworkHandler creation)
{
    private static readonly TimeSpan AttachTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Network creations in progress, by name.</summary>
    private readonly ConcurrentDictionary<string, Creation> _creating = new(StringComparer.Ordinal);

    /// <returns>A refusal, or null if the network is attached to this host and matches the description.</returns>
    public async Task<Refused?> Ensure(string name, ExpectedNetwork expected)
    {
        if (Find(name) is null || _creating.ContainsKey(name))
        {
            if (!expected.CreateIfMissing)
                return NotFound(name);
            if (await CreateOnce(expected.Definition with { Name = name }) is { } refused)
                return refused;
        }
        else
        {
            await WaitUntilAttached(name);
        }

        return Find(name) is { } spec ? Compare(expected, spec) : NotFound(name);
    }

    /// <summary>Waits while the network is being created or attached, and returns whether it was.</summary>
    public async Task<bool> WaitIfPending(string name)
    {
        var models = node.ReadModels;
        if (_creating.TryGetValue(name, out var creating))
            await creating.Result;
        else if (models.FindNetworksByName(name).Any(models.View.Current.Networks.ContainsKey))
            return false;
        else
            await WaitUntilAttached(name);
        return true;
    }

    /// <summary>Finds a network by its full name only, never by ID prefix.</summary>
    public NetworkSpec? Find(string name) =>
        node.ReadModels.FindNetworksByName(name).Select(node.ReadModels.GetSpec).FirstOrDefault(s => s is not null);

    /// <returns>The differences, or null if the network matches the description.</returns>
    public Refused? Compare(ExpectedNetwork expected, NetworkSpec spec)
    {
        var differences = NetworkComparison.Compare(expected.Definition with { Name = spec.Name }, spec, node.HostName);
        return differences.IsEmpty ? null : new(differences);
    }

    public Refused NotFound(string name) =>
        new(
            ReferenceResolver.ExplainMissingNetwork(name, node.ReadModels)
                ?? new Refusal(
                    RefusalCodes.NetworkUnknown,
                    $"network {name} not found. Use a name from 'ipvlanctl network ls'."
                )
        );

    private static bool AreEqual(NetworkRequest a, NetworkRequest b) =>
        (a.Internal, a.Ipv4, a.Ipv6) == (b.Internal, b.Ipv4, b.Ipv6)
        && a.Subnets.SequenceEqual(b.Subnets)
        && a.Gateways.SequenceEqual(b.Gateways)
        && a.Ranges.SequenceEqual(b.Ranges)
        && a.AuxAddresses.SequenceEqual(b.AuxAddresses)
        && a.Options.SequenceEqual(b.Options)
        && a.Labels.SequenceEqual(b.Labels);

    /// <summary>
    /// The first caller creates the network, and the others wait for it. They share a refusal only if they made the
    /// same request, because its reason may not apply to another one.
    /// </summary>
    private async Task<Refused?> CreateOnce(NetworkRequest request)
    {
        var completion = new TaskCompletionSource<Refused?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = _creating.GetOrAdd(request.Name, new Creation(request, completion.Task));
        if (first.Result == completion.Task)
        {
            try
            {
                completion.SetResult(await Create(request));
            }
            catch (Exception e)
            {
                completion.SetException(e);
            }
        }

        var refused = await first.Result;
        return refused is null || AreEqual(first.Request, request) ? refused : await CreateOnce(request);
    }

    private async Task<Refused?> Create(NetworkRequest request)
    {
        try
        {
            if (await creation.Handle(new(request)) is not { Refused: { } refused })
                return null;
            // Another host may have created the network concurrently. In that case it gets attached here too.
            var exists = refused.Reasons is [{ Code: RefusalCodes.NetworkExists }];
            return exists && await WaitUntilAttached(request.Name) ? null : refused;
        }
        finally
        {
            _creating.TryRemove(request.Name, out _);
        }
    }

    /// <summary>Waits until this host attaches an existing cluster network, fails to, or times out.</summary>
    private async Task<bool> WaitUntilAttached(string name)
    {
        var models = node.ReadModels;
        await models.WaitUntil(() => IsAttachedLocally() || IsRefused(), AttachTimeout);
        return IsAttachedLocally();

        bool IsAttachedLocally() => models.FindNetworksByName(name).Any(models.View.Current.Networks.ContainsKey);
        bool IsRefused() => models.FindNetworksByName(name).Any(models.AttachFailures.Current.ContainsKey);
    }

    private sealed record Creation(NetworkRequest Request, Task<Refused?> Result);
}
