using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Parses the names, addresses and routes in an endpoint request and reports all errors.</summary>
internal static class EndpointRequestReader
{
    /// <returns>The parsed request or its errors. The caller must still resolve the network namespace.</returns>
    public static Result<Join> Read(JoinEndpointCommand command, NetworkId network, EndpointId endpoint)
    {
        var refusals = new List<Refusal>();
        var name = string.IsNullOrEmpty(command.Name) ? endpoint.Short : command.Name;
        if (!IsEndpointName(name))
        {
            refusals.Add(
                new(
                    RefusalCodes.NameInvalid,
                    $"invalid endpoint name '{name}'. Use 1 to {InputLimits.MaxEndpointNameLength} letters, digits, "
                        + "'_', '.' or '-', starting with a letter or digit."
                )
            );
        }

        if (!LinkName.TryParse(command.Interface, out var link) || command.Interface == "lo")
        {
            refusals.Add(
                new(
                    RefusalCodes.InterfaceNameInvalid,
                    $"--ifname {command.Interface}: invalid interface name. It must be 1 to {LinkName.MaxBytes} "
                        + "bytes long, must not contain '/', ':' or whitespace, and must not be 'lo'."
                )
            );
        }

        refusals.AddRange(EndpointNameRules.Check(command.Names));
        var addresses = ReadAddresses(command, refusals);
        var spec = command.Spec with
        {
            Routes = ReadRoutes(command.Routes, refusals) ?? command.Spec.Routes,
            Bandwidth = BandwidthReader.Read(command.Spec.Bandwidth, refusals),
            Published = PortRules.Read(command.Publish, refusals),
        };
        if (refusals.Count > 0)
            return new Refused([.. refusals]);
        return new Join(network, endpoint, name, addresses, null!, link)
        {
            Spec = spec,
            Names = command.Names,
            MustBeNew = command.MustBeNew,
        };
    }

    public static Result<Create> Read(CreateEndpointCommand command, NetworkId network, bool usesDhcp)
    {
        var refusals = new List<Refusal>();
        var ip4 = ReadAddress("address", command.Ip, IpFamily.V4, refusals);
        var ip6 = ReadAddress("address", command.Ip6, IpFamily.V6, refusals);
        if (ip4 is null && ip6 is null && refusals.Count == 0 && !usesDhcp)
        {
            refusals.Add(
                new(RefusalCodes.NoFamily, "an endpoint requires an address. Use an IPAM driver that assigns one.")
            );
        }

        var create = new Create(network, command.Endpoint, ip4, ip6) { Ports = command.Ports };
        return refusals.Count > 0 ? new Refused([.. refusals]) : create;
    }

    /// <param name="values">
    /// See <see cref="JoinEndpointCommand.Addresses"/>. An empty list requests one address per family.
    /// </param>
    /// <returns>The prefix to allocate each address from.</returns>
    public static (ImmutableArray<Prefix> Addresses, ImmutableArray<Refusal> Refusals) ReadAddresses(
        ImmutableArray<string> values
    )
    {
        var refusals = new List<Refusal>();
        var addresses = values.IsEmpty ? RequestedAddresses.OnePerFamily(null, null) : ReadAddresses(values, refusals);
        return (addresses, [.. refusals]);
    }

    private static bool IsEndpointName(string name) =>
        name.Length <= InputLimits.MaxEndpointNameLength && NameSyntax.IsValid(name);

    private static ImmutableArray<Prefix> ReadAddresses(JoinEndpointCommand command, List<Refusal> refusals)
    {
        var ip4 = ReadAddress("--ip", command.Ip, IpFamily.V4, refusals);
        var ip6 = ReadAddress("--ip6", command.Ip6, IpFamily.V6, refusals);
        if (command.Addresses is not { Length: > 0 } all)
            return RequestedAddresses.OnePerFamily(ip4, ip6);
        if (!string.IsNullOrEmpty(command.Ip) || !string.IsNullOrEmpty(command.Ip6))
        {
            refusals.Add(
                new(
                    RefusalCodes.AddressInvalid,
                    "--address cannot be combined with --ip or --ip6. Specify every address with --address."
                )
            );
        }

        return ReadAddresses(all, refusals);
    }

    private static ImmutableArray<Prefix> ReadAddresses(ImmutableArray<string> values, List<Refusal> refusals)
    {
        var addresses = values.Select(text => ReadAddressOrSubnet(text, refusals)).OfType<Prefix>().ToImmutableArray();
        foreach (var duplicate in addresses.Where(a => a.IsSingle).GroupBy(a => a).Where(g => g.Skip(1).Any()))
        {
            refusals.Add(
                new(
                    RefusalCodes.AddressInvalid,
                    $"--address {RequestedAddresses.Format(duplicate.Key)} is specified more than once."
                )
            );
        }

        return addresses;
    }

    private static Prefix? ReadAddressOrSubnet(string text, List<Refusal> refusals)
    {
        if (!text.Contains('/', StringComparison.Ordinal))
        {
            var family = text.Contains(':', StringComparison.Ordinal) ? IpFamily.V6 : IpFamily.V4;
            return ReadAddress("--address", text, family, refusals) is { } ip ? Prefix.Single(ip) : null;
        }

        if (Prefix.TryParseExact(text, out var prefix) && !prefix.IsSingle)
            return prefix;
        refusals.Add(
            new(
                RefusalCodes.AddressInvalid,
                $"--address {text}: invalid value. Specify an address without a prefix length, a subnet of the "
                    + "network to allocate from, or 0.0.0.0/0 or ::/0 for any address."
            )
        );
        return null;
    }

    private static Ip? ReadAddress(string flag, string? text, IpFamily family, List<Refusal> refusals)
    {
        if (string.IsNullOrEmpty(text))
            return null;
        if (!Ip.TryParse(text, out var ip) || ip.Family != family)
        {
            refusals.Add(new(RefusalCodes.AddressInvalid, $"{flag} {text}: invalid {family.Name()} address."));
            return null;
        }

        if (ip.IsUnspecified || ip.IsLoopback || ip.IsMulticast || ip.IsLinkLocal)
        {
            refusals.Add(
                new(
                    RefusalCodes.AddressInvalid,
                    $"{flag} {text}: an unspecified, loopback, multicast or link-local address cannot be assigned to "
                        + "an endpoint. Use an address in one of the network's subnets."
                )
            );
            return null;
        }

        return ip;
    }

    private static GivenRoutes? ReadRoutes(ImmutableArray<string>? values, List<Refusal> refusals)
    {
        if (values is not { } all)
            return null;
        var (routes, destinations) = (new List<GivenRoute>(all.Length), new HashSet<(Prefix, uint, RouteKind)>());
        foreach (var text in all)
        {
            if (!GivenRoute.TryParse(text, out var route))
            {
                refusals.Add(
                    new(
                        RefusalCodes.RouteInvalid,
                        $"route {text}: invalid route. Use the form '10.0.0.0/8' or '10.0.0.0/8 via 10.1.0.1', "
                            + "optionally followed by metric, mtu, advmss and table. The prefix must have no host "
                            + "bits set, and the gateway must be in the same address family. To discard traffic, use "
                            + "'blackhole', 'unreachable' or 'prohibit' followed by the prefix."
                    )
                );
            }
            else if (!destinations.Add((route.Destination, route.Table, route.Kind)))
            {
                refusals.Add(
                    new(
                        RefusalCodes.RouteInvalid,
                        $"route {text}: duplicate route to {route.Destination}. Specify one route per prefix."
                    )
                );
            }
            else
            {
                routes.Add(route);
            }
        }

        return new([.. routes]);
    }
}
