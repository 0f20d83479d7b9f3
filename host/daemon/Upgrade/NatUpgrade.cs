using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Netlink.Upgrade;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Upgrade;

/// <summary>
/// Moves the running containers of NAT networks from the ipvlan links of version 1.2 to private links. See
/// actors/design/upgrade.md.
/// </summary>
internal sealed class NatUpgrade : ReconcilerStep
{
    /// <summary>Each deletion waits about 18 ms for RCU, and concurrent deletions share that wait.</summary>
    private const int MaxThreads = 32;

    private readonly string _file;
    private readonly ILoggingAdapter _log;
    private readonly TaskCompletionSource _firstPass = new();

    /// <summary>The networks of orphaned ipvlan links. They may turn out to use NAT once they are attached.</summary>
    private readonly HashSet<NetworkId> _orphaned = [];
    private readonly HashSet<NetworkId> _converted = [];
    private FeatureContext _context = null!;
    private bool _isPending;

    private NatUpgrade(string file, bool isPending, ILoggingAdapter log)
    {
        (_file, _isPending, _log) = (file, isPending, log);
        if (!isPending)
            _firstPass.SetResult();
    }

    /// <summary>Runs before the journal is opened for writing, so that 1.2 can still start after a refusal.</summary>
    /// <exception cref="InvalidOperationException">The change would cut the containers off.</exception>
    public static async Task<NatUpgrade> Create(DaemonSettings settings, ILoggingAdapter log) =>
        await UpgradeCheck.Run(settings, isStart: true) is { } refusal
            ? throw new InvalidOperationException(refusal)
            : new(GetFile(settings), File.Exists(GetFile(settings)) || OldNatObjects.Exist(), log);

    /// <summary>Returns the file that holds the old links' configuration while the change is in progress.</summary>
    public static string GetFile(DaemonSettings settings) => Path.Join(settings.Data, "replaced-links.json");

    public NodeFeature ToFeature() =>
        new()
        {
            Step = context =>
            {
                _context = context;
                return this;
            },
        };

    /// <summary>
    /// Blocks the thread of network policy until the links are replaced. The tables of 1.2 also protect the new links,
    /// but the new tables would not protect links in L3S mode.
    /// </summary>
    public NodeParts HoldPolicy(NodeParts parts) =>
        parts with
        {
            Filters = tables =>
            {
#pragma warning disable VSTHRD002 // Network policy has a thread of its own
                _firstPass.Task.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
                return parts.Filters(tables);
            },
        };

    /// <summary>Fails the node's start unless its first reconciliation has completed the change.</summary>
    public async Task<T> Await<T>(Task<T> start)
    {
        await Task.WhenAny(start);
        var cause = start.Exception?.GetBaseException().Message ?? _context?.Node.ReadModels.Kernel.Current.Failure;
        _firstPass.TrySetException(
            new InvalidOperationException(
                $"the upgrade of the NAT networks from 1.2 has not finished: {cause}. The next start continues it."
            )
        );
        await _firstPass.Task;
        return await start;
    }

    public override Task Plan(ReconcilePlan plan) => Task.CompletedTask;

    public override async Task<bool> Migrate(ReconcilePlan plan)
    {
        var (view, orphans) = (plan.View, plan.Desired.Orphans);
        _orphaned.UnionWith(orphans.All.Where(l => l.Slave.Link.IsIpvlan).Select(l => l.Network));
        var isDue = _isPending
            ? !orphans.OutliveJournal(view, _context.Node.ReadModels.Catalogue.Current)
            : _orphaned.Except(_converted).Any(id => view.Networks.GetValueOrDefault(id) is { Spec.HasNat: true });
        if (isDue)
        {
            var networks = view
                .Networks.Values.Where(n => n.Spec is { HasNat: true })
                .Select(n => n.Network)
                .ToHashSet();
            await Run(plan, networks);
            _converted.UnionWith(networks);
            _isPending = false;
        }

        _firstPass.TrySetResult();
        return isDue;
    }

    /// <summary>No container has a link while the host has parts of both designs, so no closed port opens.</summary>
    private async Task Run(ReconcilePlan plan, HashSet<NetworkId> networks)
    {
        var (observed, crashPoint) = (plan.Observed, _context.Node.CrashPoint);
        var ops = KernelDelta
            .Between(plan.Desired, observed with { Sandboxes = [] })
            .Ops.Where(op => op is not DeleteLink)
            .ToLookup(op => op is SetPrivateLink or SetGatewayNeighbour);
        await Apply(ops[true], isEssential: op => op is SetPrivateLink);
        var saved = await Save(plan, networks);
        var links = saved.Select(link => Describe(link, plan.View)).OfType<Replacement>().ToList();
        await ForEach(links, (replacer, link) => replacer.Prepare(link));
        await File.WriteAllBytesAsync(
            _file + ".new",
            JsonSerializer.SerializeToUtf8Bytes(saved, UpgradeJson.Default.ListSavedLink)
        );
        File.Move(_file + ".new", _file, overwrite: true);
        crashPoint("nat-upgrade.saved");

        var (oldTable, paused) = (OldNatObjects.GetTableHandle(), Stopwatch.GetTimestamp());
        await ForEach(links, (replacer, link) => replacer.DeleteOld(link));
        crashPoint("nat-upgrade.unplugged");
        OldNatObjects.DeleteFilters(observed.Links);
        await Apply([.. OldNatObjects.DeleteLinks(observed.Links), .. ops[false]], isEssential: op =>
            op is SetNat && OldNatObjects.GetTableHandle() == oldTable
        );
        crashPoint("nat-upgrade.switched");
        await ForEach(links, Restore);
        _log.Info(
            "upgrade from 1.2: replaced {Links} links of NAT networks, with a pause of {Milliseconds} ms",
            links.Count,
            (int)Stopwatch.GetElapsedTime(paused).TotalMilliseconds
        );
        crashPoint("nat-upgrade.restored");
        await ForEach(links, (replacer, link) => replacer.DeleteTemporary(link));
        File.Delete(_file);
    }

    /// <summary>Reads the remaining old links, and adds those that an interrupted process has deleted.</summary>
    private async Task<List<SavedLink>> Save(ReconcilePlan plan, HashSet<NetworkId> networks)
    {
        var paths = plan
            .View.Endpoints.Values.Where(e => networks.Contains(e.Network))
            .Select(e => e.Sandbox?.Path)
            .OfType<string>()
            .Concat(plan.Observed.Sandboxes.Select(s => s.Path))
            .Concat(plan.Desired.Orphans.All.Select(l => l.Sandbox.Path));
        var sandboxes = await _context.Netlink.Read(kernel => UninstallCommand.ResolveSandboxes(paths, kernel));
        var found = new ConcurrentBag<IReadOnlyList<SavedLink>>();
        await ForEach(sandboxes, (replacer, sandbox) => found.Add(replacer.Save(sandbox, networks)));
        var earlier = File.Exists(_file) ? await File.ReadAllBytesAsync(_file) : [];

        // The file is not synchronized to disk, because no container outlives a reboot.
        try
        {
            var deleted = JsonSerializer.Deserialize(earlier, UpgradeJson.Default.ListSavedLink) ?? [];
            return [.. found.SelectMany(links => links).UnionBy(deleted, link => link.Alias)];
        }
        catch (JsonException)
        {
            return [.. found.SelectMany(links => links)];
        }
    }

    /// <summary>Returns null if the network has been removed. An orphaned link has no endpoint.</summary>
    private static Replacement? Describe(SavedLink saved, HostView view)
    {
        _ = Ownership.IsSlaveAlias(saved.Alias, out var id, out var endpointId);
        if (view.Networks.GetValueOrDefault(id)?.Spec is not { HasNat: true } network)
            return null;
        var endpoint = view.Endpoints.GetValueOrDefault(endpointId);
        var spec = endpoint?.Spec ?? EndpointSpec.Default;
        var own = endpoint?.Addresses
            ?? [.. saved.GetAddresses().Where(a => network.FindSubnet(a.Address) is not null)];
        var (name, end) = (LinkName.Parse(saved.Name), PrivateLink.GetEndName(id));
        var slave = new Slave(id, endpointId, saved.Sandbox, name, end, network.LinkType, saved.Mtu, own, [])
        {
            Spec = spec with { Mac = own.IsEmpty ? null : PrivateLink.GetMac(spec, own), Bandwidth = saved.Bandwidth },
        };
        return new(saved, slave, network);
    }

    /// <summary>One container must not stop the others. The reconciler then reports or re-creates its link.</summary>
    private void Restore(LinkReplacer replacer, Replacement link)
    {
        try
        {
            replacer.Restore(link);
        }
        catch (IOException e)
        {
            _log.Warning(
                "upgrade from 1.2: link {Link} in {Path} is incomplete: {Fault}. Restart its container.",
                link.Saved.Name,
                link.Saved.Sandbox.Path,
                e.Message
            );
        }
    }

    /// <summary>The run that follows retries and reports the operations that are not essential.</summary>
    private async Task Apply(IEnumerable<KernelOp> ops, Func<KernelOp, bool> isEssential)
    {
        var applied = await _context.Netlink.Apply([.. ops]);
        foreach (var (op, fault) in applied.Ops.Zip(applied.Faults))
        {
            if (fault is not null && isEssential(op))
                throw new IOException($"{fault.Text}. {fault.SuggestedFix}".TrimEnd(' ', '.'));
        }
    }

    private static Task ForEach<T>(IReadOnlyList<T> items, Action<LinkReplacer, T> work) =>
        Task.WhenAll(
            items
                .Chunk(items.Count / MaxThreads + 1)
                .Select(chunk =>
                    Task.Factory.StartNew(
                        () =>
                        {
                            using var replacer = new LinkReplacer();
                            Array.ForEach(chunk, item => work(replacer, item));
                        },
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                )
        );
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true)]
[JsonSerializable(typeof(List<SavedLink>))]
internal sealed partial class UpgradeJson : JsonSerializerContext;
