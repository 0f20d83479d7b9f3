using IpvlanActors.Daemon.Identity;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Performs the daemon's changes of identity for a <see cref="ClusterHost"/>.</summary>
internal static class NewIdentity
{
    /// <summary>Waits until the running host learns that it is retired, and restarts it with a new ID.</summary>
    public static async Task ReturnAsNewHost(this ClusterHost host)
    {
        await Eventually.True(() => host.Node.Context.Ended.Task.IsCompleted, "the host learns of its retirement");
        await host.Stop();
        var context = host.Node.Context;
        new IdentityChange(host.Folder, static _ => { }).End(host.View, await context.Ended.Task, context.HostName);
        await host.StartOn(host.Machine);
    }

    /// <summary>Starts the stopped host on the machine with the given machine-id.</summary>
    public static async Task StartOn(this ClusterHost host, string machine)
    {
        await new IdentityChange(host.Folder, static _ => { }).Apply(new("", machine, ""));
        host.Machine = machine;
        host.RetiredEndpoints =
        [
            .. (IdentityRecord.Read(host.Folder)!.RetiredEndpoints ?? []).Select(EndpointId.Parse),
        ];
        await host.Start();
    }
}
