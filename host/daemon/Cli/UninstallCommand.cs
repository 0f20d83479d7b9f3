using System.CommandLine;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Journal;
using IpvlanActors.Netlink;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Netlink.Upgrade;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland uninstall</c>: removes all kernel objects marked as ipvland's, and nothing else. It cannot run while a
/// node is running. Exits with 0 on success, or 1 if refused or incomplete.
/// </summary>
public static class UninstallCommand
{
    private const int ShortIdLength = 12;

    /// <summary>The directories of named network namespaces created by users and by Docker.</summary>
    private static readonly string[] NamedNamespaces = ["/run/netns", "/run/docker/netns"];

    private static readonly DesiredKernel Nothing = DesiredKernel.Empty with
    {
        Features =
        [
            new DesiredNat(null),
            DesiredPrivateLinks.None,
            new DesiredServices(ServiceObjects.None),
            new DesiredWireGuard(null),
        ],
    };

    public static Command Build()
    {
        var data = new Option<string?>("--data")
        {
            Description =
                "Data directory whose journal lists the containers to clean up (default: the configured directory)",
            HelpName = "DIR",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show what would be removed." };
        var format = CommandSupport.CreateFormatOption();
        var command = new Command(
            "uninstall",
            "Remove all kernel objects that ipvland created. Stop ipvland first. The journal is kept."
        )
        {
            data,
            dryRun,
            format,
        };
        command.SetAction(parsed =>
            Run(
                parsed.GetValue(data),
                parsed.GetValue(dryRun),
                parsed.GetValue(format) == "json",
                Console.Out,
                Console.Error
            )
        );
        return command;
    }

    private static int Run(string? dataOption, bool dryRun, bool json, TextWriter output, TextWriter error)
    {
        try
        {
            var data = dataOption ?? DaemonSettings.GetConfiguredDataDirectory();
            using var namespaceLock = NamespaceLock.Acquire(NamespaceLock.DefaultTimeout);
            using var kernel = new LinuxKernel();
            var view = LoadView(data, error);
            var observed = kernel.Observe(FindSandboxes(view, kernel)) with
            {
                Nat = kernel.For<INatKernel>().ReadNat(),
                Services = DesiredServices
                    .GetCandidates(view)
                    .Select(e => kernel.ResolveSandbox(e.Sandbox!.Path).Sandbox)
                    .Append(null)
                    .Distinct()
                    .Aggregate(ServiceObjects.None, (all, place) =>
                        all.With(kernel.For<IServiceKernel>().ObserveServices(place).Objects)
                    ),
            };
            var ops = KernelDelta.Between(Nothing, observed).Ops.AddRange(OldNatObjects.DeleteLinks(observed.Links));
            var tables = kernel.ListTables();
            if (tables.Contains(SetHostGuard.Table))
                ops = ops.Add(new SetHostGuard([]));
            var filters = tables.Intersect([HostFilter.Table, Quarantine.Table]).ToList();
            string[] steps = [.. ops.Select(KernelText.Format), .. filters.Select(t => $"nft delete table inet {t}")];
            var remaining = dryRun ? steps.Length : Report(kernel.Apply(ops), error);

            // A link that could not be deleted keeps its filters.
            if (!dryRun && filters.Count > 0)
                remaining += remaining > 0 ? filters.Count : Math.Min(1, Report(DeleteFilters(observed), error));
            if (!dryRun)
                OldNatObjects.DeleteFilters(observed.Links);
            if (json)
            {
                output.WriteLine(
                    new JsonObject
                    {
                        ["ours"] = new JsonArray([.. steps.Select(step => JsonValue.Create(step))]),
                        ["left"] = remaining,
                    }.ToJsonString()
                );
            }
            else
            {
                PrintResult(steps, remaining, dryRun, output);
                if (GetDockerAdvice(view) is { } advice)
                    output.WriteLine(advice);
            }

            if (!json && !dryRun && File.Exists(Path.Combine(data, JournalCommand.FileName)))
            {
                output.WriteLine(
                    $"The journal is still in {data}, so starting ipvland re-creates everything. Delete that directory "
                        + "to discard this host's state permanently."
                );
            }

            return remaining == 0 || dryRun ? 0 : 1;
        }
        catch (Exception e) when (e is InvalidOperationException or IOException or ConfigException)
        {
            error.WriteLine($"ipvland uninstall: {e.Message}");
            return 1;
        }
    }

    private static void PrintResult(string[] steps, int remaining, bool dryRun, TextWriter output)
    {
        foreach (var step in steps)
            output.WriteLine(step);
        if (steps.Length == 0)
            output.WriteLine("Nothing to remove: the kernel has no ipvland objects.");
        else if (!dryRun)
            output.WriteLine($"{steps.Length - remaining} of {steps.Length} removed.");
    }

    /// <summary>Returns how to remove the Docker networks that use ipvland, or null if there are none.</summary>
    internal static string? GetDockerAdvice(HostView view)
    {
        var ids = view
            .Networks.Values.Select(n => n.Binding)
            .Where(binding => binding is { IsRemoved: false })
            .Select(binding => string.Concat(binding!.Key.Take(ShortIdLength)))
            .ToList();
        return ids.Count == 0
            ? null
            : "Docker still has networks that use ipvland, and waits 45 s for the driver when it removes one. To avoid "
                + $"that, start ipvland, remove their containers and run 'docker network rm {string.Join(' ', ids)}'.";
    }

    /// <summary>Returns the journal's state, or an empty one if the journal is unreadable.</summary>
    private static HostView LoadView(string data, TextWriter error)
    {
        try
        {
            return HostJournal.LoadView(Path.Combine(data, JournalCommand.FileName));
        }
        catch (Exception e) when (e is UnreadableEventException or Microsoft.Data.Sqlite.SqliteException)
        {
            error.WriteLine(
                $"ipvland uninstall: the journal in {data} cannot be read ({e.Message}), so only namespaces under "
                    + $"{string.Join(" and ", NamedNamespaces)} are searched for ipvland's links."
            );
            return HostView.Empty;
        }
    }

    /// <summary>
    /// Returns the network namespaces to clean up: those recorded in the journal, and those in /run/netns and
    /// /run/docker/netns.
    /// </summary>
    private static ImmutableArray<Sandbox> FindSandboxes(HostView view, LinuxKernel kernel) =>
        ResolveSandboxes(
            [
                .. view.Endpoints.Values.Select(e => e.Sandbox?.Path).OfType<string>(),
                .. NamedNamespaces.Where(Directory.Exists).SelectMany(Directory.EnumerateFiles),
            ],
            kernel
        );

    /// <summary>
    /// Resolves paths to network namespaces, excluding the host's. For Docker containers, the journal stores only the
    /// path. If another container now uses it, no harm is done: only ipvland's links are removed.
    /// </summary>
    internal static ImmutableArray<Sandbox> ResolveSandboxes(IEnumerable<string> paths, IKernel kernel)
    {
        var host = kernel.ResolveSandbox(Sandbox.HostPath).Sandbox;
        return
        [
            .. paths
                .Distinct()
                .Select(path => kernel.ResolveSandbox(path).Sandbox)
                .OfType<Sandbox>()
                .Where(s => s.Inode != host?.Inode)
                .DistinctBy(s => s.Inode),
        ];
    }

    /// <summary>Deletes the policy tables of the host, and of the containers that had a link.</summary>
    private static List<KernelFault?> DeleteFilters(ObservedKernel observed)
    {
        using var tables = new FilterTables();
        var faults = new List<KernelFault?>();
        foreach (var sandbox in observed.Sandboxes)
        {
            foreach (var slave in sandbox.Slaves)
            {
                if (!Ownership.IsSlaveAlias(slave.Link.Alias, out var network, out var endpoint))
                    continue;
                var container = new ContainerFilter(network, endpoint, sandbox.Sandbox, Filter: null);
                faults.Add(tables.Apply(container, FilterMode.Verify).Fault);
            }
        }

        faults.Add(tables.Apply(HostFilter.Empty, FilterMode.Verify).Fault);
        faults.Add(tables.Apply([], keepsOthers: false));
        return faults;
    }

    /// <returns>The number of failed operations, ignoring objects that no longer exist.</returns>
    private static int Report(IEnumerable<KernelFault?> faults, TextWriter error)
    {
        var remaining = 0;
        foreach (var fault in faults.Where(f => f is not null && f.Class != FaultClass.NotFound))
        {
            remaining++;
            error.WriteLine($"ipvland uninstall: {fault!.Text}");
        }

        return remaining;
    }
}
