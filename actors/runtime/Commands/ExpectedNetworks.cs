using System.Collections.Concurrent;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Serves clients such as CNI that describe the network they expect. Creates the network on first use if requested, and
/// otherwise compares it with the description.
/// </summary>
internal sealed class ExpectedNetworks(NodeContext node, CreateNetworkHandler creation)
{
    private static readonly TimeSpan AttachTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Network creations in progress, by name. Concurrent callers share the result.</summary>
    private readonly ConcurrentDictionary<string, TaskCompletionSource<Refused?>> _creating = new(
        StringComparer.Ordinal
    );

    /// <returns>A refusal, or null if the network is attached to this host and matches the description.</returns>
    public async Task<Refused?> Ensure(string name, ExpectedNetwork expected)
    {
        if (Find(name) is null || _creating.ContainsKey(name))
        {
            if (!expected.Make)
                return NotFound(name);
            if (await CreateOnce(expected.Like with { Name = name }) is { } refused)
                return refused;
        }
        else
        {
            await IsAttached(name);
        }

        return Find(name) is { } spec ? Compare(expected, spec) : NotFound(name);
    }

    /// <summary>Finds a network by its full name. These clients never pass an ID prefix.</summary>
    public NetworkSpec? Find(string name) =>
        node.ReadModels.Named(name).Select(node.ReadModels.SpecOf).FirstOrDefault(s => s is not null);

    /// <returns>The differences, or null if the network matches the description.</returns>
    public Refused? Compare(ExpectedNetwork expected, NetworkSpec spec)
    {
        var differences = NetworkLikeness.Differences(expected.Like with { Name = spec.Name }, spec, node.HostName);
        return differences.IsEmpty ? null : new(differences);
    }

    public Refused NotFound(string name) =>
        new(
            References.CatalogueMissing(name, node.ReadModels)
                ?? new Refusal(
                    RefusalCodes.NetworkUnknown,
                    $"network {name} not found. Use a name from 'ipvlanctl network ls'."
                )
        );

    /// <summary>The first caller creates the network, and the others receive the same result.</summary>
    private async Task<Refused?> CreateOnce(NetworkRequest request)
    {
        var mine = new TaskCompletionSource<Refused?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = _creating.GetOrAdd(request.Name, mine);
        if (first == mine)
        {
            try
            {
                mine.SetResult(await Create(request));
            }
            catch (Exception e)
            {
                mine.SetException(e);
            }
        }

        return await first.Task;
    }

    private async Task<Refused?> Create(NetworkRequest request)
    {
        try
        {
            if (await creation.Handle(new(request)) is not Refused refused)
                return null;
            // Another host may have created the network concurrently. In that case it gets attached here too.
            var exists = refused.Reasons is [{ Code: RefusalCodes.NetworkExists }];
            return exists && await IsAttached(request.Name) ? null : refused;
        }
        finally
        {
            _creating.TryRemove(request.Name, out _);
        }
    }

    /// <summary>Waits until this host has attached a network that the registry has, or has refused to.</summary>
    private async Task<bool> IsAttached(string name)
    {
        var models = node.ReadModels;
        await models.WaitUntil(() => IsHere() || IsRefused(), AttachTimeout);
        return IsHere();

        bool IsHere() => models.Named(name).Any(models.View.Current.Networks.ContainsKey);
        bool IsRefused() => models.Named(name).Any(models.Waiting.Current.ContainsKey);
    }
}
