using System.CommandLine;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Commands;

internal static class EndpointCommands
{
    private const string Path = "v1/endpoints";

    private const string Burst = "What may pass at once after a pause; none: a quarter of a second's worth";

    public static Verb Build(Globals globals) =>
        new Verb("endpoint", "Join, leave, list, show and remove endpoints", "ipvlanctl endpoint ls").With(
            Join(globals),
            Leave(globals),
            Remove(globals),
            List(globals),
            Inspect(globals)
        );

    private static Verb Join(Globals globals)
    {
        var network = Flags.Ref("NETWORK", "Name, id, or a unique beginning of an id");
        var netns = Flags.One(
            "--netns",
            "PATH",
            "The namespace: a path, a name under /run/netns, pid:N, or machine:NAME of systemd-nspawn"
        );
        netns.Required = true;
        var name = Flags.One("--name", "NAME", "Unique on this host in this network; none: the beginning of the id");
        var ip = Flags.One("--ip", "ADDRESS", "The IPv4 address; none: the next free one");
        var ip6 = Flags.One("--ip6", "ADDRESS", "The IPv6 address; none: the next free one");
        var addresses = Flags.List(
            "--address",
            "ADDRESS",
            "In the place of --ip and --ip6, all that it is to have: an address, or a subnet for any of it"
        );
        var device = Flags.One("--ifname", "NAME", "The interface's name in the namespace");
        device.DefaultValueFactory = _ => "eth0";
        var route = Flags.Among(
            "--default-route",
            "Whether the container's default route leads by this network; none: if no other brings one",
            "yes",
            "no"
        );
        var ingress = Flags.Bits("--ingress-rate", "RATE", "What the container may receive in a second, like 100mbit");
        var ingressBurst = Flags.Bits("--ingress-burst", "BITS", $"{Burst}, of what it receives");
        var egress = Flags.Bits("--egress-rate", "RATE", "What the container may send in a second, like 1gbit");
        var egressBurst = Flags.Bits("--egress-burst", "BITS", $"{Burst}, of what it sends");
        return new Verb(
            "join",
            "Create an endpoint, allocate its addresses and join it to a namespace; prints its id",
            "ipvlanctl endpoint join db_net --netns web --name web --ip 192.168.1.10",
            "ipvlanctl endpoint join db_net --netns pid:4711 --ifname eth1",
            "ipvlanctl endpoint join db_net --netns web --address 192.168.1.10 --address 192.168.1.11",
            "ipvlanctl endpoint join db_net --netns web --ingress-rate 100mbit --egress-rate 1gbit"
        )
        {
            Fields = c => c.EndpointDetail,
            Waiting = "waiting for the endpoint's addresses and link",
        }
            .With(network, netns, name, ip, ip6, addresses, device, route)
            .With(ingress, ingressBurst, egress, egressBurst)
            .Does(globals, async s =>
            {
                var typed = s.Get(netns)!;
                if (await NamespaceOf.Typed(typed, s.Around) is not { } space)
                {
                    return s.Complain(
                        $"--netns {typed}: no such machine runs here; machinectl list shows all",
                        "machine-unknown",
                        ExitCode.Refused
                    );
                }

                return await s.Make(
                    Path,
                    new JoinEndpointRequest(s.Get(network), space, s.Get(name), s.Get(ip), s.Get(ip6), s.Get(device)!)
                    {
                        Addresses = Flags.Parts(s.Get(addresses)) is { Count: > 0 } all ? all : null,
                        DefaultRoute = s.Get(route) is { } wanted ? wanted == "yes" : null,
                        Bandwidth = Limits(s.Get(ingress), s.Get(ingressBurst), s.Get(egress), s.Get(egressBurst)),
                    },
                    c => (c.JoinEndpointRequest, c.EndpointDetail),
                    reply => reply.Id
                );
            });
    }

    /// <returns>The limits, or null if none was specified.</returns>
    private static EndpointBandwidth? Limits(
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

    private static Verb Leave(Globals globals)
    {
        var names = Refs();
        return new Verb(
            "leave",
            "Take endpoints out of their namespaces; they keep their addresses",
            "ipvlanctl endpoint leave web"
        )
            .With(names)
            .Does(globals, s =>
                Session.Each(s.Get(names), n => s.Do(HttpMethod.Post, $"{Path}/{Session.Escape(n)}/leave", n))
            );
    }

    private static Verb Remove(Globals globals)
    {
        var names = Refs();
        return new Verb("rm", "Remove endpoints and free their addresses", "ipvlanctl endpoint rm web db")
            .Also("remove")
            .With(names)
            .Does(globals, s =>
                Session.Each(s.Get(names), n => s.Do(HttpMethod.Delete, $"{Path}/{Session.Escape(n)}", n))
            );
    }

    private static Verb List(Globals globals)
    {
        var network = Flags.One("--network", "NETWORK", "Only those of this network");
        var verb = new Verb(
            "ls",
            "List this host's endpoints",
            "ipvlanctl endpoint ls --network db_net",
            "ipvlanctl endpoint ls --filter state=failed --format '{{.name}}: {{.reason}}'",
            "ipvlanctl endpoint rm $(ipvlanctl endpoint ls -q)"
        )
        {
            Fields = c => c.EndpointSummary,
        };
        return EndpointText.List().Build(verb.Also("list").With(network), globals, s => Query(s.Get(network)));
    }

    private static Verb Inspect(Globals globals)
    {
        var names = Refs();
        return new Verb(
            "inspect",
            "Show endpoints in full, as JSON unless asked for a table",
            "ipvlanctl endpoint inspect web",
            "ipvlanctl endpoint inspect --format table web",
            "ipvlanctl endpoint inspect --format '{{.addresses}}' web"
        )
        {
            Fields = c => c.EndpointDetail,
        }
            .With(names)
            .Does(globals, s => Inspecting.Inspect(s, Path, s.Get(names), c => c.EndpointDetail, EndpointText.Detail));
    }

    private static Argument<string[]> Refs() => Flags.Refs("ENDPOINT", "Name, id, or a unique beginning of an id");

    private static string Query(string? network) =>
        network is null ? Path : $"{Path}?network={Session.Escape(network)}";
}
