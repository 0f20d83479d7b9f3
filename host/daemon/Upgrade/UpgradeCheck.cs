using System.CommandLine;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Journal;
using IpvlanActors.Netlink.Upgrade;

namespace IpvlanActors.Daemon.Upgrade;

/// <summary>
/// Finds what would cut the containers of 1.2 off after <see cref="NatUpgrade"/>. The installers run it as <c>ipvland
/// check-upgrade</c> while 1.2 is still running, and the daemon runs it when it starts.
/// </summary>
internal static class UpgradeCheck
{
    public static Command Build()
    {
        var data = new Option<string?>("--data") { Description = "Data directory of the node.", HelpName = "DIR" };
        var command = new Command(
            "check-upgrade",
            "Check that the running containers of version 1.2 would stay connected after an upgrade. Changes nothing."
        )
        {
            data,
        };
        command.SetAction(
            async (parsed, _) =>
            {
                try
                {
                    var config = HoconFiles.Load(NodeCommand.FindConfigFile(), Environment.GetEnvironmentVariables());
                    var refusal = await Run(
                        DaemonSettings.Read(config, parsed.GetValue(data), socket: null),
                        isStart: false
                    );
                    return refusal is null ? 0 : throw new InvalidOperationException(refusal);
                }
                catch (Exception e) when (e is InvalidOperationException or IOException or ConfigException)
                {
                    await Console.Error.WriteLineAsync($"ipvland check-upgrade: {e.Message}", CancellationToken.None);
                    return 1;
                }
            }
        );
        return command;
    }

    /// <summary>Returns why the upgrade must not begin, or null. An upgrade that has begun must finish.</summary>
    /// <param name="isStart">Whether to configure firewalld and check the result. Otherwise it counts as open.</param>
    public static async Task<string?> Run(DaemonSettings settings, bool isStart)
    {
        if (!OldNatObjects.Exist() || File.Exists(NatUpgrade.GetFile(settings)))
            return null;
        var view = HostJournal.LoadView(settings.JournalPath);
        var used = view.Endpoints.Values.Where(e => e.IsJoined).Select(e => e.Network).ToHashSet();
        var unaffected = view.Networks.Values.Where(n => n.Spec is not { HasNat: true } || !used.Contains(n.Network));
        view = view with { Networks = unaffected.Aggregate(view.Networks, (all, n) => all.Remove(n.Network)) };
        if (view.Networks.Values.FirstOrDefault() is not { } network)
            return null;
        if (isStart)
            OldNatObjects.AddFirewalldZone();
        var hasPeers = view.Host.Cluster is { Members.Length: > 1 };
        var drops = await FirewallChecks.FindForwardDrops(
            view,
            hasPeers,
            FirewallChecks.ListRuleset,
            new("/"),
            isStart
        );
        var reasons = string.Join(
            ' ',
            drops
                .Select(drop => $"{char.ToUpperInvariant(drop.Text[0])}{drop.Text[1..]}. {drop.Advice}")
                .Append(KernelChecks.Probe().GetLinkProblem(network.Spec!.Options))
                .OfType<string>()
        );
        return reasons.Length == 0
            ? null
            : $"the upgrade from 1.2 would cut off running containers, so no link was changed. {reasons} Then restart "
                + "ipvland.";
    }
}
