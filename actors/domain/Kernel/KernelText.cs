namespace IpvlanActors.Domain.Kernel;

/// <summary>Formats kernel operations as runnable iproute2 commands for errors, logs and the fake kernel.</summary>
public static class KernelText
{
    /// <summary>Summarizes an operation in one line.</summary>
    public static string Format(KernelOp op) =>
        op switch
        {
            CreateDummy o => AddDummy(o.Name),
            CreateVlan o => AddVlan(o.Name, o.Base, o.Id),
            SetLinkUp o => $"ip link set {o.Name} up",
            SetLinkMtu o => $"ip link set {o.Name} mtu {o.Mtu}",
            DeleteLink o => $"ip link del {o.Name}",
            PlugSlave o => AddSlave(o.Slave),
            RepairSlave o => $"ip{NetnsOption(o.Slave.Sandbox)} link set {o.Slave.Name} up",
            UpdateSlave o => string.Join(
                "; ",
                o.RemovedAddresses.Select(a => DeleteAddress(o.Slave, a))
                    .Concat(o.AddedAddresses.Select(a => AddAddress(o.Slave, a)))
                    .Concat(o.Routes.Select(r => AddRoute(r, o.Slave.Sandbox)))
                    .Concat(o.Mtu is { } mtu ? [SetMtu(o.Slave, mtu)] : [])
            ),
            LimitRoutes o => $"ip{NetnsOption(o.Sandbox)} route change ... mtu {o.Mtu}",
            CreateRuntimeLink o => AddRuntimeLink(o.Slave),
            UnplugSlave o => $"ip{NetnsOption(o.Sandbox)} link del {o.TemporaryName}",
            SetTunnels { Tunnels: { } tunnels } => AddTunnels(tunnels.Self),
            SetTunnels => $"ip link del {Ownership.TunnelLink}",
            AddRoute o => AddRoute(o.Route),
            DeleteRoute o => DeleteRoute(o.Route),
            AddRule o => $"ip{FamilyOption(o.Rule)} rule add {o.Rule}",
            DeleteRule o => $"ip{FamilyOption(o.Rule)} rule del {o.Rule}",
            _ => op.ToString(),
        };

    public static string SetMtu(Slave slave, int mtu) =>
        $"ip{NetnsOption(slave.Sandbox)} link set {slave.Name} mtu {mtu}";

    public static string AddDummy(LinkName name) => $"ip link add {name} type dummy";

    public static string AddTunnels(TunnelEndpoint self) =>
        $"ip link add {Ownership.TunnelLink} type vxlan external dstport {self.Port}";

    public static string AddVlan(LinkName name, LinkName baseLink, VlanId id) =>
        $"ip link add link {baseLink} name {name} type vlan id {id}";

    /// <summary>Returns the command that creates a slave in its namespace under its temporary name.</summary>
    public static string AddSlave(Slave slave) =>
        slave.IsParentInSandbox
            ? $"ip{NetnsOption(slave.Sandbox)} link add link {slave.Parent} name {slave.TemporaryName} "
                + slave.Type.Format(slave.Spec.Mac)
            : $"ip link add link {slave.Parent} name {slave.TemporaryName} netns {GetNamespaceName(slave.Sandbox)} "
                + slave.Type.Format(slave.Spec.Mac);

    public static string ParentNotFound(Slave slave) =>
        slave.IsParentInSandbox
            ? $"link {slave.Parent} not found in {slave.Sandbox.Path}"
            : $"link {slave.Parent} not found";

    public static string AddRuntimeLink(RuntimeLink slave) =>
        $"ip link add link {slave.Parent} name {slave.Name} {slave.Type.Format(slave.Spec.Mac)}";

    public static string MarkSlave(Slave slave) =>
        $"ip{NetnsOption(slave.Sandbox)} link set {slave.TemporaryName} name {slave.Name} alias "
        + $"{slave.Alias}{(slave.Mtu is { } mtu ? $" mtu {mtu}" : "")}";

    public static string AddAddress(Slave slave, InterfaceAddress address) =>
        $"ip{NetnsOption(slave.Sandbox)} addr add {address} dev {slave.Name}{(address.Address.IsV6 ? " nodad" : "")}";

    public static string DeleteAddress(Slave slave, InterfaceAddress address) =>
        $"ip{NetnsOption(slave.Sandbox)} addr del {address} dev {slave.Name}";

    public static string SlaveUp(Slave slave) => $"ip{NetnsOption(slave.Sandbox)} link set {slave.Name} up";

    /// <summary>Returns all commands that <see cref="EndpointSpec.Bandwidth"/> may require.</summary>
    public static IEnumerable<string> GetLimitCommands(Slave slave) =>
        slave.Spec.Bandwidth is null ? [] : [LimitEgress(slave), AddIngress(slave), LimitIngress(slave)];

    public static string LimitEgress(Slave slave) =>
        $"tc{NetnsOption(slave.Sandbox)} qdisc replace dev {slave.Name} root tbf "
        + $"{Format(slave.Spec.Bandwidth?.Egress)} latency 50ms";

    public static string AddIngress(Slave slave) =>
        $"tc{NetnsOption(slave.Sandbox)} qdisc add dev {slave.Name} ingress";

    public static string LimitIngress(Slave slave) =>
        $"tc{NetnsOption(slave.Sandbox)} filter add dev {slave.Name} ingress matchall action police "
        + $"{Format(slave.Spec.Bandwidth?.Ingress)} conform-exceed drop/continue";

    /// <summary>Creates the fault for a missing traffic control module, which the kernel reports as ENOENT.</summary>
    public static KernelFault LimitsUnsupportedFault(string command, string? detail) =>
        Errno.Fault(Errno.EOPNOTSUPP, command, detail) with
        {
            SuggestedFix =
                "Bandwidth limits require the kernel modules sch_tbf, sch_ingress, cls_matchall and act_police. "
                + "Install them (check each with 'modprobe NAME'), or join without limits.",
        };

    public static string AddRoute(Route route, Sandbox? sandbox = null) =>
        $"ip{NetnsOption(sandbox)}{FamilyOption(route)} route add {route}";

    /// <summary>Creates the fault for a container that already has another route to the destination.</summary>
    /// <param name="existing">The conflicting route, or null if it has since been removed.</param>
    public static KernelFault RouteExistsFault(Route route, Route? existing, Sandbox sandbox) =>
        Errno.Fault(
            Errno.EEXIST,
            AddRoute(route, sandbox),
            existing is null ? null : $"route '{existing}' already exists in {sandbox.Path}"
        ) with
        {
            SuggestedFix =
                "delete the conflicting route "
                + $"first{(route.Destination.IsDefault ? ", or create the network with '-o default_route=no'" : "")}.",
        };

    public static string DeleteRoute(Route route, Sandbox? sandbox = null) =>
        $"ip{NetnsOption(sandbox)}{FamilyOption(route)} route del {route}";

    /// <summary>Returns the namespace's <c>ip netns</c> name, or its path if it has none.</summary>
    public static string GetNamespaceName(Sandbox sandbox)
    {
        const string netnsDirectory = "/run/netns/";
        return sandbox.Path.StartsWith(netnsDirectory, StringComparison.Ordinal)
            ? sandbox.Path[netnsDirectory.Length..]
            : sandbox.Path;
    }

    private static string Format(RateLimit? limit) =>
        limit is { } value ? $"rate {BitCount.Format(value.Rate)} burst {value.Burst / 8}" : "";

    private static string NetnsOption(Sandbox? sandbox) => sandbox is null ? "" : $" -n {GetNamespaceName(sandbox)}";

    private static string FamilyOption(PolicyRule rule) => rule.Source.Family == IpFamily.V6 ? " -6" : "";

    // iproute2 infers the address family from the prefix, so an IPv6 "default" route needs an explicit -6.
    private static string FamilyOption(Route route) =>
        route.Destination is { IsDefault: true, Family: IpFamily.V6 } ? " -6" : "";
}
