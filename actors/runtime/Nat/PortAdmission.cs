using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Nat;

/// <summary>
/// Refuses a join whose host ports are taken. Host ports are shared by all networks, so joins that publish ports run
/// one at a time. Other joins do not wait.
/// </summary>
internal sealed class PortAdmission(NodeContext node, NetlinkWorkerPool kernel)
{
    private readonly KeyedLock<bool> _lock = new();
    private readonly KeyedLock<bool> _choices = new();

    /// <inheritdoc cref="PortRules.CheckNetwork"/>
    public Refusal? CheckNetwork(PortList? ports, NetworkId network, string runtime = "") =>
        ports is not null && node.ReadModels.GetSpec(network) is { } spec
            ? PortRules.CheckNetwork(ports, spec, runtime)
            : null;

    /// <summary>
    /// Runs a join if its ports are free. Sockets on the host are ignored if a runtime sent it, because Podman and
    /// CRI-O bind the host ports themselves to reserve them. Any caller can name a runtime, so only an administrator
    /// counts as one.
    /// </summary>
    public Task<Result<T>> Run<T>(Join join, Func<Task<Result<T>>> work)
        where T : notnull
    {
        var isRuntime = join.Names.Runtime.Length > 0 && Principal.Current.Require(CallerRole.Admin) is null;
        return Run(join.Spec.Published, (join.Network, join.Name), join.Sandbox, checksSockets: !isRuntime, work);
    }

    /// <summary>
    /// Replaces each <see cref="HostPortChoice"/> with a free host port, and runs work that records them.
    /// </summary>
    public Task<Result<T>> WithHostPorts<T>(
        ImmutableArray<string> mappings,
        Func<ImmutableArray<string>, Task<Result<T>>> work
    )
        where T : notnull =>
        mappings.Any(m => HostPortChoice.GetCandidates(m) is not null)
            ? _choices.Run(true, async () =>
                await Choose(mappings) is var chosen && chosen.Refused is { } refused
                    ? refused
                    : await work(chosen.Value)
            )
            : work(mappings);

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
                if (PortRules.FindOwnPort(ports, node.ListOwnPorts()) is { } own)
                    return own;
                return checksSockets && await FindBoundPort(ports) is { } bound ? InUse(bound) : await work();
            });

    private async Task<Result<ImmutableArray<string>>> Choose(ImmutableArray<string> mappings)
    {
        // Docker's endpoints have their ports before they are joined.
        var taken = node
            .View.Current.Endpoints.Values.SelectMany(e => e.Spec.Published?.All ?? [])
            .Concat(mappings.SelectMany(m => PublishedPort.Parse(m) ?? []))
            .Concat(node.ListOwnPorts())
            .SelectMany(p => p.Split(), (_, p) => (p.Protocol, p.HostPort))
            .ToHashSet();
        var chosen = ImmutableArray.CreateBuilder<string>();
        foreach (var mapping in mappings)
        {
            var free = HostPortChoice.GetCandidates(mapping) is { } candidates ? await TakeFree(candidates) : mapping;
            if (free is null)
            {
                return new Refusal(
                    RefusalCodes.PortInUse,
                    $"cannot publish port {mapping}: every host port in that range is in use. Specify another one."
                );
            }

            chosen.Add(free);
        }

        return chosen.ToImmutable();

        async Task<string?> TakeFree(IEnumerable<PublishedPort> candidates)
        {
            foreach (var port in candidates.Where(p => taken.Add((p.Protocol, p.HostPort))))
            {
                if (await FindBoundPort(new([port])) is null)
                    return port.ToString();
            }

            return null;
        }
    }

    private static Refusal InUse(PublishedPort bound) =>
        new(
            RefusalCodes.PortInUse,
            $"cannot publish port {bound}: a process on this host is using port {bound.HostPort}. Use another host "
                + $"port, or find the process with 'ss -tulpn sport = {bound.HostPort}'."
        );

    private Task<PublishedPort?> FindBoundPort(PortList ports) =>
        kernel.Read(k => k.For<INatKernel>().FindBoundPort(ports));
}
