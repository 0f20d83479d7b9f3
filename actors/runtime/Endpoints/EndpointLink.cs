using System.Diagnostics;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Creates and deletes the endpoint's link through the reconciler. Operations return the kernel error, or null on
/// success.
/// </summary>
internal sealed class EndpointLink(EndpointId endpoint, IActorRef reconciler)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <param name="fresh">True if the link is known not to exist, which skips the check for an existing one.</param>
    public Task<KernelFault?> Create(Slave slave, bool fresh, ActivityContext trace) =>
        Ask(new PlugEndpoint(slave, fresh) { Trace = trace });

    /// <summary>Creates the link in the host namespace, for a container runtime to move into the sandbox.</summary>
    public Task<KernelFault?> CreateForRuntime(RuntimeLink link, Sandbox sandbox, bool fresh) =>
        Ask(new PrepareRuntimeLink(link, sandbox, fresh));

    public Task<KernelFault?> Readdress(EndpointState joined, Lease lease) => Ask(new ReaddressLink(joined, lease));

    public Task<KernelFault?> Delete(EndpointState joined) =>
        Ask(new UnplugEndpoint(joined.Network, endpoint, joined.Sandbox!, joined.IsHandedOver));

    /// <summary>Closes the ports and deletes the conntrack entries of an endpoint whose link is gone.</summary>
    public Task<KernelFault?> WithdrawNat(EndpointState joined) =>
        Ask(new UnplugEndpoint(joined.Network, endpoint, joined.Sandbox!) { IsLinkGone = true });

    /// <summary>Cancels the link's deletion. The link is re-created if the deletion has already started.</summary>
    public void CancelDelete() => reconciler.Tell(new CancelUnplug(endpoint));

    /// <summary>Reconciles the link with the journal when its state is unknown.</summary>
    public void Restore()
    {
        CancelDelete();
        reconciler.Tell(new Reconcile(WithSandboxes: true));
    }

    private async Task<KernelFault?> Ask(object request)
    {
        try
        {
            return (await reconciler.Ask<SlaveHandled>(request, Timeout)).Fault;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(
                FaultClass.Transient,
                0,
                $"kernel request timed out after {Timeout.TotalSeconds} s: {e.Message}"
            );
        }
    }
}
