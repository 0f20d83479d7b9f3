using System.Globalization;
using System.Net;
using IpvlanActors.Ctl.Bgp;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>bgp</c> commands, for advertising container routes through BIRD or FRR on each host.</summary>
internal static class BgpCommands
{
    private const string Path = "v1/bgp";

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "bgp",
            "Advertise this host's routes to routers using BIRD or FRR",
            "ipvlanctl bgp config bird --as 65001 --router 192.0.2.254 --router-as 65000",
            "ipvlanctl bgp status"
        ).With(Config(globals), Status(globals));

    private static Verb Config(GlobalOptions globals)
    {
        var daemon = new Argument<string>("DAEMON") { Description = "The BGP daemon to configure: bird or frr" };
        daemon.AcceptOnlyFromAmong("bird", "frr");
        var (hostAsOption, routerAsOption) = (
            CreateAsOption("--as", "The AS number shared by all hosts"),
            CreateAsOption("--router-as", "The router's AS number (default: same as --as)")
        );
        hostAsOption.Required = true;
        var routers = Flags.List("--router", "ADDRESS", "Router IP address. Repeat for each router and address family");
        routers.Required = true;
        var target = Flags.Choice(
            "--for",
            "Generate the configuration for this host or for the router",
            "host",
            "router"
        );
        return new Verb(
            "config",
            "Print a complete configuration for BIRD 2, BIRD 3 or FRR",
            "ipvlanctl bgp config bird --as 65001 --router 192.0.2.254,2001:db8::254 --router-as 65000",
            "ipvlanctl bgp config frr --as 65001 --router 192.0.2.254 --router-as 65000 --for router"
        )
            .With(daemon, hostAsOption, routers, routerAsOption, target)
            .WithAction(globals, async s =>
            {
                var sessions = new List<BgpSession>();
                foreach (var router in Flags.SplitValues(s.Get(routers)))
                {
                    if (!IPAddress.TryParse(router, out var address) || !IsUnicast(address))
                        return ReportUsageError(s, $"--router: '{router}' is not a valid IPv4 or global IPv6 address");
                    if (BgpSourceResolver.Resolve(address) is not { } session)
                        return ReportUsageError(s, $"--router: no route to {router} from this host");
                    if (session.Local.Equals(address))
                    {
                        return ReportUsageError(
                            s,
                            $"--router: {router} is an address of this host. Specify the router's address"
                        );
                    }

                    if (!sessions.Contains(session))
                        sessions.Add(session);
                }

                var hostAs = s.Get(hostAsOption)!.Value;
                return await s.SendAndHandle(HttpMethod.Get, Path, null, body =>
                {
                    var node = Session.Read(body, c => c.BgpDetail);
                    var plan = new BgpPlan(
                        node,
                        hostAs,
                        s.Get(routerAsOption) ?? hostAs,
                        sessions,
                        FormatCommandLine(s)
                    );
                    var forRouter = s.Get(target) == "router";
                    if (!forRouter && s.Get(daemon) == "bird" && node.Table == 0)
                    {
                        return s.ReportError(
                            "BIRD reads this host's address blocks from a kernel routing table, but ipvland.bgp.table "
                                + "is 0 (disabled). Set it to 4213 (the default) and restart ipvland",
                            "bgp-table",
                            ExitCode.Refused
                        );
                    }

                    return s.Print(
                        s.Get(daemon) == "bird"
                            ? forRouter
                                ? BirdConfigGenerator.ForRouter(plan)
                                : BirdConfigGenerator.ForHost(plan)
                            : forRouter
                                ? FrrConfigGenerator.ForRouter(plan)
                                : FrrConfigGenerator.ForHost(plan)
                    );
                });
            });
    }

    private static Verb Status(GlobalOptions globals)
    {
        var control = Flags.One(
            "--control",
            "PATH",
            "Path of BIRD's control socket or FRR's socket directory, if not the default"
        );
        return new Verb(
            "status",
            "Show this host's address blocks and whether BIRD or FRR has announced them to the routers",
            "ipvlanctl bgp status"
        )
            .With(control)
            .WithAction(globals, async s =>
            {
                var peers = await new BgpDaemonClient(s.Environment.Run) { ControlPath = s.Get(control) }.GetPeers();
                return await s.SendAndHandle(HttpMethod.Get, Path, null, body =>
                {
                    if (s.Json)
                        return s.Print(FormatJson(body, peers));
                    WriteStatus(Session.Read(body, c => c.BgpDetail), peers, s.Page);
                    return ExitCode.Success;
                });
            });
    }

    private static string FormatJson(byte[] node, IReadOnlyList<BgpPeer> peers) =>
        JsonText.Serialize(json =>
        {
            json.WriteStartObject();
            json.WritePropertyName("node");
            JsonText.Copy(node, json);
            json.WriteStartArray("routers");
            foreach (var peer in peers)
            {
                json.WriteStartObject();
                json.WriteString("router", peer.Router);
                json.WriteString("daemon", peer.Daemon);
                json.WriteString("state", peer.State);
                json.WriteStartArray("announced");
                foreach (var prefix in peer.Announced)
                    json.WriteStringValue(prefix);
                json.WriteEndArray();
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });

    private static void WriteStatus(BgpDetail node, IReadOnlyList<BgpPeer> peers, OutputTarget page)
    {
        if (node.Withheld.Length > 0)
            page.Out.WriteLine($"No routes are announced: {Table.Sanitize(node.Withheld)}\n");
        var blocks = new Table("NETWORK", "BLOCK", "NEXT HOP", "PARENT");
        foreach (var network in node.Networks)
        {
            foreach (var block in network.Blocks)
            {
                var hop = block.Contains(':', StringComparison.Ordinal) ? network.NextHop6 : network.NextHop4;
                blocks.Add(
                    Table.Prefer(network.DisplayName, network.Name),
                    block,
                    hop.Length > 0 ? hop : "none: the parent has no address",
                    network.Parent
                );
            }
        }

        blocks.Write(page);
        page.Out.WriteLine();
        if (peers.Count == 0)
        {
            page.Out.WriteLine("No BIRD or FRR sessions found on this host. See 'ipvlanctl bgp config --help'");
            return;
        }

        var allBlocks = node.Withheld.Length > 0 ? [] : node.Networks.SelectMany(n => n.Blocks).ToList();
        var routers = new Table("ROUTER", "DAEMON", "STATE", "ANNOUNCED", "MISSING");
        foreach (var peer in peers)
        {
            var expected = allBlocks.Where(peer.IsSameFamily).ToList();
            var missing = expected.Except(peer.Announced).ToList();
            routers.Add(
                peer.Router,
                peer.Daemon,
                peer.State,
                $"{expected.Count - missing.Count} of {expected.Count}",
                string.Join(", ", missing)
            );
        }

        routers.Write(page);
    }

    private static Option<uint?> CreateAsOption(string name, string description)
    {
        const uint Transitional = 23456; // AS_TRANS, the placeholder for four-byte AS numbers.
        var option = new Option<uint?>(name)
        {
            HelpName = "N",
            Description = description,
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                if (
                    uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                    && number is not (0 or Transitional or 65535 or uint.MaxValue)
                )
                {
                    return number;
                }

                result.AddError($"{name}: invalid AS number '{text}'. The private range is 64512 to 65534");
                return null;
            },
        };
        return option;
    }

    private static bool IsUnicast(IPAddress address) =>
        Ip.FromNetworkBytes(address.GetAddressBytes()) is { IsUnspecified: false, IsMulticast: false }
        && address is { IsIPv6LinkLocal: false, IsIPv4MappedToIPv6: false };

    private static string FormatCommandLine(Session session) =>
        $"ipvlanctl {string.Join(' ', session.Parsed.Tokens.Select(t => t.Value))}";

    private static int ReportUsageError(Session session, string text) =>
        session.ReportError(text, "usage", ExitCode.Usage);
}
