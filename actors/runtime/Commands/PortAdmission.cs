using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Refuses a join whose host ports are taken. Host ports are shared by all networks, so joins that publish ports run
/// one at a time. Other joins do not wait.
/// </summary>
internal sealed class PortAdmission(NodeContext node, NetlinkWorkerPool kernel)
{
    private readonly KeyedLock<bool> _lock = new();

    /// <inheritdoc cref="PortRules.CheckNetwork"/>
    public Refusal? CheckNetwork(PortList? ports, NetworkId network) =>
        ports is not null && node.ReadModels.GetSpec(network) is { } spec ? PortRules.CheckNetwork(ports, spec) : null;

    /// <summary>
    /// Runs a join if its ports are free. Sockets on the host are ignored if a runtime sent it, because Podman and
    /// CRI-O bind the host ports themselves to reserve them.
    /// </summary>
    public Task<Result<T>> Run<T>(Join join, Func<Task<Result<T>>> work)
        where T : notnull =>
        Run(join.Spec.Published, (join.Network, join.Name), join.Sandbox, join.Names.Runtime.Length == 0, work);

    /// <summary>Hands over an endpoint's link to Docker if the endpoint's ports are free.</summary>
    public Task<Result<T>> Run<T>(EndpointState endpoint, Sandbox sandbox, Func<Task<Result<T>>> work)
        where T : notnull =>
        Run(endpoint.Spec.Published, (endpoint.Network, endpoint.Name), sandbox, checksSockets: true, work);

    private Task<Result<T>> Run<T>(
        PortList? ports,
        (NetworkId, string) endpoint,
        Sandbox sandbox,
        bool checksSockets,
        Func<Task<Result<T>>> work
    )
        where T : notnull => ports is null ? work() : _lock.Run<Result<T>>(true, async () =>
            {
                // The endpoint itself exists if the request is repeated.
                var others = node.View.Current.Endpoints.Values.Where(e => (e.Network, e.Name) != endpoint);
                if (PortRules.FindConflict(ports, sandbox.Path, others) is { } conflict)
                    return conflict;
                return checksSockets && await kernel.FindBoundPort(ports) is { } bound ? InUse(bound) : await work();
            });

    private static Refusal InUse(PublishedPort bound) =>
        new(
            RefusalCodes.PortInUse,
            $"cannot publish port {bound}: a process on this host is using port {bound.HostPort}. Use another host "
                + $"port, or find the process with 'ss -tulpn sport = {bound.HostPort}'."
        );
}
