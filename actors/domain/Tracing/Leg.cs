using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Tracing;

/// <summary>Evaluates one direction of a path: the requests from the source, or the replies from the target.</summary>
/// <param name="state">The state of <paramref name="from"/>.</param>
/// <param name="isReturn">Whether this is the direction of the replies.</param>
/// <param name="isLost">Whether packets were sent in this direction and are not known to have been delivered.</param>
internal sealed class Leg(TraceEnd from, EndState state, TraceEnd to, bool isReturn, bool isLost)
{
    private string Packets => isReturn ? "replies" : "requests";

    private string PeerHost => to.IsContainer ? to.Host : $"the host of {to.Address}";

    private string Kind => state.Type.Kind;

    /// <summary>Whether both containers have their links on the same parent or private link of one host.</summary>
    private bool SharesParent =>
        to.State is { IsParentInContainer: false } other
        && !state.IsParentInContainer
        && (from.Host, state.ParentName, state.GatewayLink) == (to.Host, other.ParentName, other.GatewayLink);

    /// <summary>Whether the link's driver delivers the packets. It does not if they go to a gateway.</summary>
    private bool IsDirect =>
        SharesParent && !state.Type.IsVepa && (!state.Type.HasNeighbours || state.ContainerRoute?.Gateway is null);

    /// <summary>Whether the host routes the packets to one of its own NAT containers.</summary>
    private bool IsForwardedLocally =>
        !IsDirect
        && from.Host == to.Host
        && state.HostRoute?.Device.StartsWith(PrivateLink.GatewayPrefix, StringComparison.Ordinal) == true;

    private bool IsForHost => state is { IsPeerOwnHost: true, HasGateway: true };

    /// <summary>The route that selects the next hop on the wire.</summary>
    private RouteInfo? LastRoute => state.IsRoutedByHost ? state.HostRoute : state.ContainerRoute;

    /// <summary>Whether the sending host transmitted the packets, or null if they were not captured.</summary>
    public bool? HasLeft => state.Seen?.HasFlag(isReturn ? Sightings.ReplyOut : Sightings.RequestOut);

    /// <summary>Whether the receiving host received the packets, or null if they were not captured.</summary>
    private bool? HasArrived => to.State?.Seen?.HasFlag(isReturn ? Sightings.ReplyIn : Sightings.RequestIn);

    /// <summary>
    /// Whether the segment drops the packets although it passes address resolution between the two hosts. That uses
    /// the hosts' own addresses, so the likely cause is a check of source addresses.
    /// </summary>
    public bool IsSourceRejected =>
        isLost
        && state.Encryption is null
        && (HasLeft, HasArrived) is (true, false)
        && state
            is { IsRoutedByHost: true, HostRoute: { IsOwn: true, IsResolved: true, TunnelPort: 0, Gateway: not null } };

    public Verdict CheckContainerRoute()
    {
        if (state.IsIsolated && !SharesParent)
        {
            return Verdict.Broken(
                $"network {from.Network} is internal or has no parent, so {from.Name} reaches only its containers on "
                    + from.Host,
                $"Connect {from.Name} to a network that has a parent link and is not internal."
            );
        }

        var run = $"{EndChecks.Enter(state)} ip route";
        var add =
            $"Restart the container, or run '{run} add {to.Address} dev {state.Link?.Name}' on {from.Host}"
            + (state.Type.HasNeighbours ? ", with 'via GATEWAY' if the address is on another segment." : ".");
        return state.ContainerRoute switch
        {
            null => Verdict.Broken($"{from.Name} has no route to {to.Address}", add),
            { Discards: true } route => Verdict.Broken(
                $"{from.Name} discards packets to {to.Address} because of the route '{route.Text}'",
                $"Run '{run} del {route.Text}' on {from.Host}."
            ),
            var route when state.UsesOtherLink => new(
                // The other link may well lead to a destination outside this network.
                isLost || from.Network == to.Network
                    ? StepStatus.Broken
                    : StepStatus.Unverified,
                $"{from.Name} sends packets to {to.Address} through {route.Device}, which is not its link to network "
                    + $"{from.Network}: {route.Text}",
                $"To use network {from.Network}, remove that route or add a more specific one through "
                    + $"{state.Link?.Name}. List the routes with '{run}' on {from.Host}."
            ),
            var route => Verdict.Ok(route.Text),
        };
    }

    public Verdict CheckHostRoute()
    {
        if (IsForHost)
            return Verdict.Ok($"{to.Address} belongs to {from.Host}");
        if (from.Host == to.Host && to.State is { } other && other.HasGateway != state.HasGateway)
        {
            var (direct, end) = state.HasGateway ? (other, to) : (state, from);
            return Verdict.Broken(
                $"{from.Host} routes the packets of NAT networks, but {direct.Type.Kind} does not connect {end.Name} "
                    + "to its own host",
                $"Connect {from.Name} and {to.Name} to the same network."
            );
        }

        if (state.IsPeerOwnHost)
        {
            return Verdict.Broken(
                $"{to.Address} belongs to {from.Host}, and {Kind} does not connect containers to their own host",
                "Use the address of the endpoint @host from 'ipvlanctl endpoint ls'. It exists if network "
                    + $"{from.Network} has the option host_access."
            );
        }

        if (IsDirect)
        {
            return Verdict.Skipped(
                $"both containers are on {(state.HasGateway ? state.GatewayLink : state.ParentName)} of {from.Host}"
            );
        }
        if (!state.IsRoutedByHost)
            return Verdict.Skipped($"the routes of {from.Host} do not apply to this link");
        return state.HostRoute switch
        {
            { Discards: false } route => Verdict.Ok($"{route.Text} on {from.Host}"),
            { IsOwn: false } route => Verdict.Broken(
                $"{from.Host} discards packets to {to.Address} because of the route '{route.Text}', which ipvland did "
                    + "not add",
                $"Run 'ip route del {route.Text}' on {from.Host}."
            ),
            _ when state.DeadHop is { } hop => Verdict.Skipped($"{from.Host} withdrew its route through {hop}"),
            _ when state.RouteRejection.Length > 0 => Verdict.Broken(
                $"{from.Host} has no route to {to.Address}: {state.RouteRejection}",
                $"Correct that cause, then check 'ipvlanctl route ls' on {from.Host}."
            ),
            { } route when !to.IsContainer => Verdict.Broken(
                $"{to.Address} is in a container subnet, but no known container has it ({route.Text})",
                $"Check the address with 'ipvlanctl whois {to.Address}'."
            ),
            _ when state.IsTranslated || state.HasGateway => Verdict.Broken(
                $"{from.Host} has no route to {to.Address}",
                $"Containers in a NAT network use the host's routes. Check 'ip route get {to.Address}' on {from.Host}."
            ),
            _ => Verdict.Broken(
                $"{from.Host} has no route to {to.Address} through {state.ParentName}",
                $"In {state.Type.SharedMode?.Mode} mode, containers use the host's routes through the parent link. "
                    + $"On {from.Host}, "
                    + $"check 'ipvlanctl route ls' and 'ip rule', or run 'ip route add {to.Address} via ROUTER dev "
                    + $"{state.ParentName}'."
            ),
        };
    }

    public Verdict CheckNextHop()
    {
        if (IsDirect)
        {
            var (option, place) = state.Type.SharedMode is null
                ? ("macvlan_mode", "")
                : ("ipvlan_flag", " on another parent link");
            return state.Type.IsPrivate
                ? Verdict.Broken(
                    $"{option}=private on {state.ParentName} blocks traffic between containers on {from.Host}",
                    $"Use a network with {option}=bridge{place}."
                )
                : Verdict.Ok($"{Kind} delivers the packets within {from.Host}");
        }

        if (IsForwardedLocally)
            return Verdict.Ok($"{from.Host} forwards the {Packets} to {state.HostRoute!.Device}");
        if (IsForHost)
            return Verdict.Skipped($"the {Packets} pass the input chain of {from.Host}");
        if (LastRoute is not { Discards: false } route)
        {
            return state.DeadHop is { } dead
                ? Verdict.Broken($"the next hop {dead} does not respond to {from.Host}", DescribeSegment())
                : Verdict.Skipped($"no route of {from.Host} leads to another machine");
        }

        var hop = route.Gateway ?? to.Address;
        var path =
            state.Encryption is not null ? $"WireGuard to {PeerHost}"
            : route.TunnelPort > 0 ? $"the tunnel to {(to.IsContainer ? to.Host : hop)}"
            : $"next hop {hop}";
        if (route.IsResolved == false)
            return DescribeUnresolved(route);
        if (CheckEncryption() is { } broken)
            return broken;
        if (isLost && HasLeft == false)
        {
            return Verdict.Broken(
                $"{from.Name} sends the {Packets}, but they do not leave {from.Host}: a firewall drops them",
                EndChecks.DescribeOutboundFilters(from, state)
            );
        }

        if (isLost && HasLeft == true && HasArrived == false)
        {
            return Verdict.Broken(
                $"the {Packets} leave {from.Host} through {path}, but do not arrive at {to.Host}",
                DescribeTransit(route)
            );
        }

        return HasArrived == true ? Verdict.Ok($"the {Packets} reach {to.Host} through {path}")
            : HasLeft == true ? Verdict.Ok($"the {Packets} leave {from.Host} through {path}")
            : Verdict.Unverified($"no {Packets} were observed on the way to {path}");
    }

    /// <summary>Reports packets that reached the receiver's host but not the receiver, or returns null.</summary>
    public Verdict? FindInboundDrop()
    {
        if (!isLost || to.State is not { } receiver)
            return null;
        if (IsDirect)
        {
            return state.Type.IsPrivate || state.ContainerRoute is not { Discards: false }
                ? null
                : Verdict.Broken(
                    $"the {Packets} do not reach {to.Name}: a firewall in one of the containers drops them",
                    EndChecks.DescribeContainerFilters(to, receiver)
                );
        }

        return HasArrived == true || IsForwardedLocally
            ? Verdict.Broken(
                $"the {Packets} arrive at {to.Host}, but do not reach {to.Name}: a firewall or rp_filter drops them",
                EndChecks.DescribeInboundFilters(to, receiver)
            )
            : null;
    }

    private Verdict? CheckEncryption() =>
        state.Encryption switch
        {
            { CrossesParents: true } => Verdict.Broken(
                $"{from.Name} and {to.Name} are on encrypted networks with different parents",
                "Connect both containers to encrypted networks on the same parent."
            ),
            { PeerPort: 0 } => Verdict.Broken(
                $"{from.Host} has no WireGuard key for {PeerHost}, so it drops the {Packets}",
                $"Run 'ipvlanctl status' on {PeerHost}, and check that it is a cluster member and is not revoked."
            ),
            { HasSession: false, PeerPort: var port } => Verdict.Broken(
                $"{from.Host} has no WireGuard handshake with {PeerHost}",
                DescribeBlockedPort(port)
            ),
            _ => null,
        };

    private string DescribeBlockedPort(int port) =>
        $"Allow UDP port {port} between {from.Host} and {PeerHost}, in both hosts' firewalls and on the routers "
        + "between them.";

    private Verdict DescribeUnresolved(RouteInfo route)
    {
        var hop = route.Gateway ?? to.Address;
        var link = state.NatUplink ?? state.ParentName;
        var text = $"{hop} does not respond to {(hop.IsV4 ? "ARP" : "neighbour discovery")} on {link}";
        if (hop != to.Address)
        {
            return Verdict.Broken(
                $"the next hop {text}",
                $"Check that {hop} is up and is the right gateway. {DescribeSegment()}"
            );
        }
        return to.State is { } other && EndChecks.CheckLink(to, other, from).IsBroken
            ? Verdict.Skipped($"{text}, because its own link is broken")
            : Verdict.Broken(
                text,
                to is { State: null, IsHostUnreachable: false }
                    ? $"Check that {(to.IsContainer ? to.Host : hop)} is up. {DescribeSegment()}"
                    : DescribeSegment()
            );
    }

    private string DescribeSegment()
    {
        if (state.NatUplink is { } uplink)
            return $"Check that {uplink} on {from.Host} is connected to the right segment.";
        if (SharesParent && state.Type.IsVepa)
            return $"In vepa mode, the switch must send packets back to {state.ParentName}. Enable hairpin mode there.";
        return !state.Type.SharesParentMac && !state.HasGateway
            ? $"{DescribeSwitches()} Run 'ipvlanctl doctor' on {from.Host} to check for a MAC address filter."
            : DescribeSwitches();
    }

    private string DescribeSwitches()
    {
        var ports = to.IsContainer && to.Host != from.Host ? $"{from.Host} and {to.Host}" : from.Host;
        if (state.Parent is { Vlan: > 0 and var vlan })
            return $"Allow VLAN {vlan} on the switch ports of {ports}, and on every trunk along the path.";
        return to.State is { } other && to.Host != from.Host
            ? $"Check that the switches connect {state.ParentName} on {from.Host} to {other.ParentName} on {to.Host}."
            : $"Check that {state.ParentName} on {from.Host} is connected to the right segment.";
    }

    private string DescribeTransit(RouteInfo route)
    {
        if ((state.Encryption?.PeerPort ?? route.TunnelPort) is > 0 and var port)
            return DescribeBlockedPort(port);
        if (IsSourceRejected)
        {
            return $"{to.Host} responds on that link, so the network probably checks source addresses, as clouds do. "
                + $"Run 'ipvlanctl network update -o within_rack=tunnel {from.Network}', or let the network accept "
                + $"{from.Address} from {from.Host}. If it has no such check: {DescribeSegment()}";
        }

        if (route.IsOwn || route.Gateway is null)
        {
            return $"{DescribeSegment()} Switches and cloud networks that check source addresses must accept "
                + $"{from.Address} from {from.Host}.";
        }

        return to.State is { IsRoutedByHost: true }
            ? $"Check that the router {route.Gateway} forwards them. It needs {DescribeRouteTo(to)}."
            : $"Check that the router {route.Gateway} forwards packets from {from.Address} to {to.Address}.";
    }

    /// <summary>Describes the route that a router needs to reach a container in L3 or L3S mode.</summary>
    public static string DescribeRouteTo(TraceEnd end) =>
        end.State is { Block: { } block, HostAddress: { } host }
            ? $"a route to {block} via {host}"
            : $"a route to {end.Address} via {end.Host}";
}
