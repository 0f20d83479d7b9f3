using IpvlanActors.Tests.Lab.Generated.Hosts;

namespace IpvlanActors.Tests.Lab.Generated;

// A MAC address is never in two containers of a network.
internal sealed partial class ScheduleRun
{
    /// <summary>
    /// Requests the address of another host's newest container. A host that has just booted or joined may not know that
    /// container yet, and must refuse anyway.
    /// </summary>
    private async Task RequestTakenMac(FaultyHost host)
    {
        var macvlan = _model.Networks.Where(n => n.Options.GetValueOrDefault("link") == "macvlan").Select(n => n.Name);
        var holder = _model.Containers.FindLast(c =>
            c.Project is null
            && c.Host != host.Name
            && macvlan.Contains(c.Networks.First())
            && _conditions.AreInSync(host.Name, c.Host)
        );
        if (holder is null || _conditions.HasOldHosts || _machines.Exists(m => m.Damage.Count > 0))
            return;
        var (network, other) = (holder.Networks.First(), _machines.Single(m => m.Name == holder.Host));
        var mac = (await other.Ctl.Endpoints()).Single(e => e.Name == holder.Name && e.Network == network).Mac;
        var container = await host.Lab.NewContainer();
        var result = await host.Ctl.Run(
            $"endpoint join {network} --netns {container.Namespace.Path} --mac-address {mac}"
        );
        Log($"{host.Name} asks for the MAC address of {holder}: {Describe(result)}");
        if (result.ExitCode == Support.Ctl.Success)
            Report(new("I1", $"{host.Name} assigned the MAC address {mac} of {holder}"));
        await DeleteNamespace(host, container);
    }
}
