using System.Net;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Features.Policy;

/// <summary>
/// Keeps a copy of all Kubernetes objects of one kind. After a failure it continues from the same page or resource
/// version, because all nodes would otherwise list everything just when the server is overloaded.
/// </summary>
/// <param name="read">Returns the part of an object that is kept. An equal result does not count as a change.</param>
internal sealed class ObjectMirror<T>(KubernetesApi api, string path, Func<JsonNode, T> read, Action onChange)
{
    /// <summary>A watch counts as working once it has been open for this long.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(1);

    /// <summary>The pauses before a new list, and the calm time that resets them. client-go uses the same.</summary>
    private static readonly TimeSpan FirstRelistDelay = TimeSpan.FromSeconds(0.8);
    private static readonly TimeSpan MaxRelistDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CalmTime = TimeSpan.FromMinutes(2);

    private volatile SortedMap<ObjectKey, T>? _items;

    /// <summary>How many times in close succession a version was unavailable, and when it last was.</summary>
    private (int Count, long Time) _expiries;

    /// <summary>The pages of an unfinished list, and the name of the next one.</summary>
    private (SortedMap<ObjectKey, T> Items, string Next)? _partial;

    /// <summary>The resource version at which to resume, or null if the objects must be listed.</summary>
    private string? _version;

    /// <summary>The watch that the last call left running, or null.</summary>
    private Task? _watch;

    /// <summary>The oldest resource version that the next list may have, or empty for the newest.</summary>
    public string ListVersion { private get; set; } = KubernetesApi.AnyVersion;

    /// <summary>The objects by <see cref="WorkloadReader.GetKey"/>, or null until they have been listed.</summary>
    public SortedMap<ObjectKey, T>? Items => _items;

    /// <summary>
    /// Lists the objects, starts a watch, or waits for that watch to end. Starting is a call of its own, so that the
    /// caller learns immediately when a failure is over.
    /// </summary>
    /// <exception cref="KubernetesException">The copy may be outdated.</exception>
    public async Task Update(CancellationToken stop)
    {
        var (watch, version) = (_watch, _version);
        _watch = null;
        try
        {
            await (watch ?? (version is null ? List(stop) : StartWatch(version, stop)));
        }
        catch (KubernetesException e) when (e.IsVersionUnavailable || e.Status == HttpStatusCode.BadRequest)
        {
            // A cache that is at least as new as an expired watch will do. Anything else needs the database.
            var hasExpired = version is not null && e.Status == HttpStatusCode.Gone;
            (ListVersion, _version, _partial) = (hasExpired ? _version! : "", null, null);
            var isRepeated = _expiries.Count > 0 && api.Clock.GetElapsedTime(_expiries.Time) < CalmTime;
            _expiries = (isRepeated ? _expiries.Count + 1 : 1, api.Clock.GetTimestamp());
            if (version is null || !e.IsVersionUnavailable || isRepeated) // Only a watch's single expiry is routine.
                throw;
        }
    }

    private async Task List(CancellationToken stop)
    {
        if (_expiries.Count > 0 && _partial is null)
            await Task.Delay(Backoff.GetDelay(_expiries.Count - 1, FirstRelistDelay, MaxRelistDelay), api.Clock, stop);
        var (items, next) = _partial ?? (SortedMap<ObjectKey, T>.Empty, "");
        do
        {
            _partial = (items, next);
            var page = await api.List(
                path,
                next,
                item => (Key: WorkloadReader.GetKey(item), Value: read(item)),
                stop,
                ListVersion
            );
            items = page.Items.Aggregate(items, (all, item) => all.SetItem(item.Key, item.Value));
            next = page.Next;
            _version = next.Length == 0 ? page.Version : null;
        } while (_version is null);

        _partial = null;
        Set(items);
    }

    private async Task StartWatch(string version, CancellationToken stop)
    {
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var watch = api.Watch(path, version, opened.SetResult, Apply, stop);
        await Task.WhenAny(watch, opened.Task);
        if (await Task.WhenAny(watch, Task.Delay(SettleTime, stop)) != watch)
        {
            _watch = watch;
            return;
        }

        await watch;
        if (_version == version) // Failing makes the caller back off.
            throw new KubernetesException($"the Kubernetes API closed the watch of /{path.Split('?')[0]} immediately.");
    }

    private void Apply(string type, JsonNode item)
    {
        if (type == "DELETED")
            Set(_items!.Remove(WorkloadReader.GetKey(item)));
        else if (type is "ADDED" or "MODIFIED")
            Set(_items!.SetItem(WorkloadReader.GetKey(item), read(item)));
        _version = (string?)item["metadata"]?["resourceVersion"] ?? _version;
    }

    private void Set(SortedMap<ObjectKey, T> items)
    {
        if (_items is { } old && items.ChangedSince(old).IsEmpty)
            return;
        _items = items;
        onChange();
    }
}
