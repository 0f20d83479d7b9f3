using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Removes an endpoint whose namespace is gone when its address is needed, instead of at the next scan of all
/// containers. Such endpoints remain after a missed CNI DEL or a reboot.
/// </summary>
internal sealed class DeadHolders(IHostNetwork network, NodeContext node, NetworkServices services)
{
    public async ActorTask RemoveIfDead(EndpointId? holder)
    {
        if (
            holder is not { } endpoint
            || node.View.Current.Endpoints.GetValueOrDefault(endpoint)
                is not { IsJoined: true, Sandbox: { IsHost: false } sandbox } state
        )
        {
            return;
        }

        // Within one boot, only the container runtime knows whether an endpoint that it manages still exists.
        var isGone = state.IsHandedOver ? sandbox.BootId != node.BootId : await IsGone(endpoint, sandbox);
        if (isGone)
        {
            var removal = network.Self.Request(
                new SandboxGone(network.Id, endpoint, sandbox),
                NetworkServices.KernelTimeout
            );
            await network.WaitFor(removal, NetworkServices.KernelFailure);
        }
    }

    /// <summary>A namespace whose path was removed is still alive if another path leads to the link.</summary>
    private async ActorTask<bool> IsGone(EndpointId endpoint, Sandbox sandbox)
    {
        var observed = await network.WaitFor(services.Netlink.ReadSandbox(sandbox), NetworkServices.KernelFailure);
        var alias = Ownership.SlaveAlias(network.Id, endpoint);
        return observed.Refusal is null
            && !observed.Value.Exists
            && !observed.Value.Slaves.Any(s => s.Link.Alias == alias);
    }
}
