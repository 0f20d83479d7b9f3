using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Occupancy;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>
/// Detects supported link types. A dedicated thread creates a link of each type in a private namespace, which is
/// destroyed when the thread exits.
/// </summary>
internal static class KernelProbe
{
    private const string CloudKernelHint =
        "Cloud kernels may omit this module (on Debian, install linux-image-amd64 instead of "
        + "linux-image-cloud-amd64)";

    private static readonly LinkName Dummy = LinkName.Parse("probe0");
    private static readonly NetworkId Network = NetworkId.Parse(new string('0', 32));

    public static KernelFeatures Run()
    {
        var features = KernelFeatures.Complete;
        var thread = new Thread(() => features = ProbeInNewNamespace()) { IsBackground = true, Name = "netlink-probe" };
        thread.Start();
        thread.Join();
        return features with { PacketSocketFailure = PacketSocket.GetUnavailableReason() };
    }

    private static KernelFeatures ProbeInNewNamespace()
    {
        try
        {
            if (unshare(CLONE_NEWNET) != 0)
                throw NetlinkException.FromErrno("unshare(CLONE_NEWNET)");
            using var netns = NetworkNamespace.OpenCurrent();
            using var socket = NetlinkSocket.Open();
            return ProbeLinkTypes(netns, socket);
        }
        catch (NetlinkException e)
        {
            var hint =
                e.Fault.Class == FaultClass.NotPermitted
                    ? " Run as root, or with CAP_NET_ADMIN and CAP_SYS_ADMIN."
                    : "";
            var problem = $"Failed to detect kernel features: {e.Fault.Text}.{hint}";
            return new(problem, problem, problem, problem) { VethProblem = problem };
        }
    }

    private static KernelFeatures ProbeLinkTypes(NetworkNamespace netns, NetlinkSocket socket)
    {
        var dummy = socket.Execute((ref writer, sequence) => LinkRequests.CreateDummy(ref writer, sequence, 0, Dummy));
        // The dummy link is the parent of the VLAN and ipvlan test links. If it could not be created, use parent index
        // 0: the resulting errno still shows whether the kernel supports each link type.
        var parent = dummy is null ? KernelTables.FindLink(socket, Dummy)?.Link.Index ?? 0 : 0;
        _ = VlanId.TryCreate(1, out var id);
        var vlan = socket.Execute(
            (ref writer, sequence) =>
                LinkRequests.CreateVlan(ref writer, sequence, 0, parent, (LinkName.Parse("probe0.1"), id))
        );
        var ipvlan = CreateSlave('0', new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge), parent);
        var macvlan = CreateSlave('1', new LinkType.Macvlan(MacvlanMode.Bridge), 0); // The types cannot share a parent.
        var macvlanProblem = GetProblem(macvlan, 0, "macvlan", "macvlan", "NAT and link=macvlan do not work");
        var veth = socket.Execute(
            (ref writer, sequence) => LinkRequests.Create(ref writer, sequence, 0, LinkName.Parse("probe2"), "veth"u8)
        );
        var consequence = macvlanProblem is null
            ? "containers can be connected only to networks with '-o nat=on' or '-o link=macvlan'"
            : "containers cannot be connected";
        return new(
            GetProblem(ipvlan, parent, "ipvlan", "ipvlan", consequence),
            macvlanProblem,
            GetProblem(vlan, parent, "802.1q", "8021q", "VLAN parents such as eth0.10 cannot be created"),
            GetProblem(dummy, 1, "dummy", "dummy", "isolated networks without NAT cannot be created")
        )
        {
            VethProblem = GetProblem(veth, 1, "veth", "veth", "NAT does not work"),
        };

        NetlinkFailure? CreateSlave(char digit, LinkType type, int parentIndex)
        {
            var endpoint = EndpointId.Parse(new string(digit, 32));
            Slave slave = new(Network, endpoint, netns.Identity, LinkName.Parse("probe1"), Dummy, type, null, [], []);
            return socket.Execute(
                (ref writer, sequence) => LinkRequests.CreateSlave(ref writer, sequence, parentIndex, netns.Fd, slave)
            );
        }
    }

    private static string? GetProblem(
        NetlinkFailure? failure,
        int parent,
        string kind,
        string module,
        string consequence
    ) =>
        failure is { } error
        && (parent != 0 || Errno.Classify(error.Errno) is FaultClass.Unsupported or FaultClass.NotPermitted)
            ? $"This kernel has no {kind} support ({error.ToFault(module).Text}), so {consequence}. Run 'modprobe "
                + $"{module}'. {CloudKernelHint}."
            : null;
}
