using System.Globalization;
using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>
/// The test steps that perform normal operations, such as creating networks and connecting containers.
/// </summary>
internal sealed partial class ClusterLab
{
    private const int MaxNetworks = 5;
    private const int MaxContainers = 6;

    private readonly List<string> _networks = [];
    private int _networksCreated;

    private async Task Execute(Step step)
    {
        var started = DateTimeOffset.UtcNow;
        var outcome = await Execute(step, _sites[step.Host]);
        Write(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{step} ({(DateTimeOffset.UtcNow - started).TotalSeconds:0.0} s): {outcome}"
            )
        );
    }

    private Task<string> Execute(Step step, ClusterMachine site) =>
        step.Act switch
        {
            Act.Create => Create(site, step.Number),
            Act.RemoveNetwork => RemoveNetwork(site, step.Number),
            Act.Join => Join(site, step.Number, at: ""),
            Act.JoinAt => Join(site, step.Number, at: "."),
            Act.Remove => Remove(site, step.Number),
            Act.Die => KillContainer(site, step.Number),
            Act.Bogus => RunInvalidCommand(site, step.Number),
            Act.Noise => SendGarbage(site, _sites[step.Other], step.Number),
            _ => InjectFault(step, site),
        };

    /// <summary>
    /// Creates a network: usually dual-stack L3 on eth0, otherwise IPv4-only L3 with single-address blocks or L2 on a
    /// dedicated VLAN.
    /// </summary>
    private async Task<string> Create(ClusterMachine site, int number)
    {
        if (_networks.Count >= MaxNetworks)
            return "skipped: network limit reached";
        var n = ++_networksCreated;
        var options = (number % 4) switch
        {
            0 or 1 => $"--subnet=10.{100 + n}.0.0/24 --subnet=2001:db8:{n}::/64 -o parent=eth0 -o ipvlan_mode=l3",
            2 => $"--subnet=10.{100 + n}.0.0/28 -o parent=eth0 -o ipvlan_mode=l3",
            _ => $"--subnet=10.{100 + n}.0.0/24 --subnet=2001:db8:{n}::/64 -o parent=eth0.{n}",
        };
        var result = await site.Host.Ctl.Run($"network create {options} n{n}");
        if (result.ExitCode == Support.Ctl.Success)
        {
            _networks.Add($"n{n}");
            RecordAcknowledgement(site, AcknowledgedOperation.NetworkCreated, result.Out.Trim());
        }

        return FormatOutcome(result);
    }

    private async Task<string> RemoveNetwork(ClusterMachine site, int number)
    {
        if (_networks.Count < 2)
            return "skipped: fewer than two networks";
        var network = _networks[number % _networks.Count];
        var result = await site.Host.Ctl.Run($"network rm {network}");
        if (result.ExitCode == Support.Ctl.Success)
            _networks.Remove(network);
        return $"{network}: {FormatOutcome(result)}";
    }

    private async Task<string> Join(ClusterMachine site, int number, string at)
    {
        if (site.Host.Containers.Count >= MaxContainers)
            return "skipped: container limit reached";
        if (_networks.Count == 0)
            return "skipped: no network";
        var network = _networks[number % _networks.Count];
        var address =
            at.Length == 0
                ? ""
                : $" --ip=10.{100 + int.Parse(network[1..], CultureInfo.InvariantCulture)}.0.{2 + (number % 60)}";
        var container = await site.Host.NewContainer();
        var result = await site.Host.Ctl.Run(LabHost.JoinCommand(container, network + address));
        if (result.ExitCode != Support.Ctl.Success)
        {
            await site.Host.DeleteNamespace(container); // Delete the namespace even if the join partly succeeded.
            return $"{network}{address}: {FormatOutcome(result)}";
        }

        site.Host.RecordJoin(container, result.Out.Trim());
        RecordAcknowledgement(site, AcknowledgedOperation.EndpointJoined, result.Out.Trim());
        return $"{container.Name} in {network}{address}";
    }

    private async Task<string> Remove(ClusterMachine site, int number)
    {
        if (site.Host.Containers.Count == 0)
            return "skipped: no container";
        var container = site.Host.Containers[number % site.Host.Containers.Count];
        var result = await site.Host.Ctl.Run($"endpoint rm {container.Id}");
        if (result.ExitCode == Support.Ctl.Success)
        {
            RecordAcknowledgement(site, AcknowledgedOperation.EndpointRemoved, container.Id);
            await site.Host.DeleteNamespace(container);
        }

        return $"{container.Name}: {FormatOutcome(result)}";
    }

    private static async Task<string> KillContainer(ClusterMachine site, int number)
    {
        if (site.Host.Containers.Count == 0)
            return "skipped: no container";
        var container = site.Host.Containers[number % site.Host.Containers.Count];
        await site.Host.DeleteNamespace(container);
        return container.Name;
    }

    private void RecordAcknowledgement(ClusterMachine site, AcknowledgedOperation operation, string id) =>
        _recorder.Acknowledged.Add(new(site.Name, DateTimeOffset.UtcNow, operation, id));

    private static string FormatOutcome(ShellResult result) =>
        result.ExitCode == Support.Ctl.Success
            ? "done"
            : $"{result.ExitCode} {result.Err.Trim().ReplaceLineEndings(" ")}";
}
