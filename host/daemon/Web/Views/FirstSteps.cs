using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>Writes the commands that give this host its first container, for the empty page.</summary>
internal static class FirstSteps
{
    private const string Name = "demo";
    private const string DefaultSocket = "/run/ipvland/api.sock";

    public static IReadOnlyList<string> List(DaemonContext daemon, IReadOnlyList<NetworkRow> networks)
    {
        var (models, socket) = (daemon.Node.Context.ReadModels, daemon.Settings.Socket);
        var ctl = socket == DefaultSocket ? "ipvlanctl" : $"ipvlanctl --socket {Quote(socket)}";
        var existing = networks.MinBy(n => n.State.Level != RowState.Good)?.Network;
        if (existing is null && models.DockerContainers.Current is not null)
            return [$"docker network create -d ipvland --ipam-driver ipvland {GetOptions(models)}{Name}", Run(Name)];
        if (existing is null)
            return [$"{ctl} network create {GetOptions(models)}{Name}", .. Join(Name)];
        return models.DockerNetworkNames.Current.TryGetValue(NetworkId.Parse(existing.Id), out var dockerName)
            ? [Run(dockerName)]
            : Join(existing.Name);

        string[] Join(string network) =>
            [$"ip netns add {Name}", $"{ctl} endpoint join {Quote(network)} --netns {Name} --name {Name}"];
    }

    private static string Run(string network) =>
        $"docker run -d --name {Name} --network {Quote(network)} alpine sleep 1d";

    /// <summary>
    /// Chooses NAT, which needs no knowledge of the LAN. Without its link types or a parent, the network is isolated.
    /// </summary>
    private static string GetOptions(ReadModels models)
    {
        if (models.Features.Current is not { MacvlanProblem: null, VethProblem: null })
            return "";
        if (MachineEnvironment.FindDefaultLink() is not null)
            return "-o nat=on ";
        var kernel = models.Kernel.Current.Observed;
        var parent = kernel.Addresses.Select(a => kernel.Link(a.LinkIndex)).FirstOrDefault(l => l?.IsLoopback == false);
        return parent is null ? "" : $"-o nat=on -o parent={Quote(parent.Name.Value)} ";
    }

    private static string Quote(string word) =>
        word.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '/')
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
