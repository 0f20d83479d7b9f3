namespace IpvlanActors.Ctl.Commands;

internal static class EndpointCommands
{
    private const string Path = "v1/endpoints";
    private const string AllHostsPath = "v1/directory/endpoints";

    private const string BurstHelp = "burst size (default: 250 ms of traffic at the rate limit)";

    public static Verb Build(GlobalOptions globals) =>
        new Verb("endpoint", "Manage endpoints (container network interfaces)", "ipvlanctl endpoint ls").With(
            Join(globals),
            Leave(globals),
            Repair(globals),
            Remove(globals),
            List(globals),
            Inspect(globals)
        );

    private static RequestedNames? ToNames(IReadOnlyList<string> aliases, IReadOnlyList<string> labels) =>
        aliases.Count + labels.Count == 0
            ? null
            : new() { Aliases = aliases, Labels = labels.Count > 0 ? labels : null };

    private static Verb Join(GlobalOptions globals)
    {
        var network = Flags.Ref("NETWORK", "Name, ID or unique ID prefix");
        var netns = Flags.One(
            "--netns",
            "PATH",
            "Network namespace: a path, a name under /run/netns, pid:N, or machine:NAME for systemd-nspawn"
        );
        netns.Required = true;
        var name = Flags.One("--name", "NAME", "Endpoint name, unique per host and network (default: the short ID)");
        var aliases = Flags.List("--alias", "NAME", "Further name, which several endpoints may share. Repeat for each");
        var labels = Flags.List("--label", "KEY=VALUE", "Label that policy rules can select. Repeat for each");
        var ip = Flags.One("--ip", "ADDRESS", "IPv4 address (default: the next free address)");
        var ip6 = Flags.One("--ip6", "ADDRESS", "IPv6 address (default: the next free address)");
        var addresses = Flags.List(
            "--address",
            "ADDRESS",
            "Address to assign, or a subnet to allocate one from. Repeat for each address. Use instead of --ip and "
                + "--ip6"
        );
        var mac = Flags.One("--mac-address", "MAC", "Fixed MAC address. Requires link=macvlan");
        var device = Flags.One("--ifname", "NAME", "Interface name inside the namespace");
        device.DefaultValueFactory = _ => "eth0";
        var route = Flags.Choice(
            "--default-route",
            "Use this network for the container's default route (default: yes, unless another network provides one)",
            "yes",
            "no"
        );
        var publish = Flags.List(
            "--publish",
            "PORTS",
            "Forward a host port, as [ADDRESS:]HOST_PORT:PORT[/tcp|/udp]. Requires NAT. Repeat for each port"
        );
        var ingress = Flags.Bits("--ingress-rate", "RATE", "Inbound rate limit per second, such as 100mbit");
        var ingressBurst = Flags.Bits("--ingress-burst", "BITS", $"Inbound {BurstHelp}");
        var egress = Flags.Bits("--egress-rate", "RATE", "Outbound rate limit per second, such as 1gbit");
        var egressBurst = Flags.Bits("--egress-burst", "BITS", $"Outbound {BurstHelp}");
        return new Verb(
            "join",
            "Create an endpoint in a network namespace, allocate its addresses and print its ID",
            "ipvlanctl endpoint join db_net --netns web --name web --ip 192.168.1.10",
            "ipvlanctl endpoint join db_net --netns pg1 --name pg1 --alias db",
            "ipvlanctl endpoint join db_net --netns pid:4711 --ifname eth1",
            "ipvlanctl endpoint join db_net --netns web --address 192.168.1.10 --address 192.168.1.11",
            "ipvlanctl endpoint join web_net --netns web --publish 8080:80 --publish 5353:53/udp",
            "ipvlanctl endpoint join db_net --netns web --ingress-rate 100mbit --egress-rate 1gbit"
        )
        {
            Fields = c => c.EndpointDetail,
            ProgressText = "allocating addresses and creating the interface",
        }
            .With(network, netns, name, aliases, labels, ip, ip6, addresses, mac, device, route, publish)
            .With(ingress, ingressBurst, egress, egressBurst)
            .WithAction(globals, async s =>
            {
                var input = s.Get(netns)!;
                if (await NetnsArgumentResolver.Resolve(input, s.Environment) is not { } namespacePath)
                {
                    return s.ReportError(
                        $"--netns {input}: machine not found. List running machines with 'machinectl list'",
                        "machine-unknown",
                        ExitCode.Refused
                    );
                }

                return await s.Create(
                    Path,
                    new JoinEndpointRequest(
                        s.Get(network),
                        namespacePath,
                        s.Get(name),
                        s.Get(ip),
                        s.Get(ip6),
                        s.Get(device)!
                    )
                    {
                        Addresses = Flags.SplitValues(s.Get(addresses)) is { Count: > 0 } requested ? requested : null,
                        Names = ToNames(Flags.SplitValues(s.Get(aliases)), Flags.SplitValues(s.Get(labels))),
                        MacAddress = s.Get(mac),
                        DefaultRoute = s.Get(route) is { } choice ? choice == "yes" : null,
                        Publish = Flags.SplitValues(s.Get(publish)) is { Count: > 0 } ports ? ports : null,
                        Bandwidth = ParseBandwidth(
                            s.Get(ingress),
                            s.Get(ingressBurst),
                            s.Get(egress),
                            s.Get(egressBurst)
                        ),
                    },
                    c => (c.JoinEndpointRequest, c.EndpointDetail),
                    reply => reply.Id
                );
            });
    }

    /// <returns>The limits, or null if none was specified.</returns>
    private static EndpointBandwidth? ParseBandwidth(
        string? ingress,
        string? ingressBurst,
        string? egress,
        string? egressBurst
    ) =>
        (ingress ?? ingressBurst ?? egress ?? egressBurst) is null
            ? null
            : new()
            {
                IngressRate = Flags.Bits(ingress),
                IngressBurst = Flags.Bits(ingressBurst),
                EgressRate = Flags.Bits(egress),
                EgressBurst = Flags.Bits(egressBurst),
            };

    private static Verb Leave(GlobalOptions globals) =>
        PostToEach(globals, "leave", "Detach endpoints from their namespaces without releasing their addresses");

    private static Verb Repair(GlobalOptions globals) =>
        PostToEach(
            globals,
            "repair",
            "Undo changes to endpoints' interfaces inside their containers, or re-create missing interfaces"
        );

    private static Verb PostToEach(GlobalOptions globals, string verb, string description)
    {
        var names = CreateEndpointsArgument();
        return new Verb(verb, description, $"ipvlanctl endpoint {verb} web")
            .With(names)
            .WithAction(globals, s =>
                Session.RunForEach(s.Get(names), n =>
                    s.Execute(HttpMethod.Post, $"{Path}/{Session.Escape(n)}/{verb}", n)
                )
            );
    }

    private static Verb Remove(GlobalOptions globals)
    {
        var names = CreateEndpointsArgument();
        return new Verb("rm", "Remove endpoints and release their addresses", "ipvlanctl endpoint rm web db")
            .WithAlias("remove")
            .With(names)
            .WithAction(globals, s =>
                Session.RunForEach(s.Get(names), n => s.Execute(HttpMethod.Delete, $"{Path}/{Session.Escape(n)}", n))
            );
    }

    private static Verb List(GlobalOptions globals)
    {
        var network = Flags.One("--network", "NETWORK", "Only list endpoints in this network");
        var allHosts = Flags.Switch("--all-hosts", "List the endpoints of every host in the cluster");
        var at = new ReplayOption("endpoints");
        var verb = new Verb(
            "ls",
            "List the endpoints of this host or of all hosts",
            "ipvlanctl endpoint ls --network db_net",
            "ipvlanctl endpoint ls --all-hosts --filter host=h2",
            "ipvlanctl endpoint ls --at 2026-03-01T14:30:00Z",
            "ipvlanctl endpoint ls --filter state=failed --format '{{.name}}: {{.reason}}'",
            "ipvlanctl endpoint rm $(ipvlanctl endpoint ls -q)"
        )
        {
            Fields = c => c.EndpointSummary,
        };
        return EndpointFormatter
            .List()
            .Build(
                verb.WithAlias("list").With(network, allHosts, at.Option),
                globals,
                s => BuildQuery(at.GetPath(s) ?? (s.Get(allHosts) ? AllHostsPath : Path), s.Get(network)),
                s =>
                    at.IsSet(s) ? EndpointFormatter.ListAllHosts(at)
                    : s.Get(allHosts) ? EndpointFormatter.ListAllHosts()
                    : null
            );
    }

    private static Verb Inspect(GlobalOptions globals)
    {
        var names = CreateEndpointsArgument();
        return new Verb(
            "inspect",
            "Show endpoint details (JSON by default)",
            "ipvlanctl endpoint inspect web",
            "ipvlanctl endpoint inspect --format table web",
            "ipvlanctl endpoint inspect --format '{{.addresses}}' web"
        )
        {
            Fields = c => c.EndpointDetail,
        }
            .With(names)
            .WithAction(globals, s =>
                InspectCommand.Inspect(s, Path, s.Get(names), c => c.EndpointDetail, EndpointFormatter.WriteDetail)
            );
    }

    private static Argument<string[]> CreateEndpointsArgument() =>
        Flags.Refs("ENDPOINT", "Name, container name, ID or unique ID prefix");

    private static string BuildQuery(string path, string? network) =>
        network is null ? path : $"{path}{(path.Contains('?') ? '&' : '?')}network={Session.Escape(network)}";
}
