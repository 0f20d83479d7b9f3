using System.Net.Sockets;
using System.Text;

namespace IpvlanActors.Ctl.Bgp;

/// <summary>Generates a BIRD 2 configuration for this host or the router.</summary>
internal static class BirdText
{
    private const string Common = "# Leave out what your bird.conf has already: router id, device, bfd.";

    /// <summary>A dead neighbour is noticed after a second; without BFD it takes minutes.</summary>
    private const string Bfd = """protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }""";

    public static string ForHost(BgpPlan plan)
    {
        var text = new StringBuilder(
            $$"""
            # {{plan.Typed}}
            # Announces this host's blocks of all L3 networks, also of those to come, and takes no route from routers.
            # Include it in /etc/bird/bird.conf, or save it as that; then: birdc configure && ipvlanctl bgp status

            {{Common}}
            router id {{plan.RouterId}};
            protocol device {}
            {{Bfd}}

            template bgp ipvland_router {
              local as {{plan.As}};
              bfd on;
              graceful restart on;      # the router keeps the routes while BIRD restarts
              connect delay time 1;     # these three: two seconds after a cable is back, so are the routes
              connect retry time 5;
              error wait time 1, 5;
            }

            """
        );
        foreach (var family in plan.Families)
        {
            var v = BgpPlan.Version(family);
            text.Append(
                $$"""

                ipv{{v}} table ipvland{{v}};
                protocol kernel ipvland_blocks{{v}} {
                  kernel table {{plan.Node.Table}};       # where ipvland keeps this host's blocks, and nothing else
                  learn;
                  ipv{{v}} { table ipvland{{v}}; import all; export none; };
                }

                """
            );
            foreach (var network in plan.OutOfReach(family))
                text.Append(BgpPlan.NotAnnounced(network, family, '#'));
        }

        var number = 0;
        foreach (var session in plan.Sessions)
        {
            var v = BgpPlan.Version(session.Family);
            text.Append(
                $$"""

                protocol bgp ipvland_{{++number}} from ipvland_router {
                  neighbor {{session.Router}} as {{plan.RouterAs}};
                  ipv{{v}} { table ipvland{{v}}; import none; export {{Export(plan, session)}}; };
                }

                """
            );
        }

        return text.ToString();
    }

    public static string ForRouter(BgpPlan plan)
    {
        var text = new StringBuilder(
            $$"""
            # {{plan.Typed}}
            # For a router that runs BIRD 2: takes the blocks of all hosts in these networks, also of hosts to come.
            # Make it again when an L3 network has come: only the subnets that are named here are let in.

            {{Common}} Each family has one protocol kernel, which puts routes into the router's own table.
            protocol device {}
            {{Bfd}}

            """
        );
        foreach (var session in plan.Sessions.DistinctBy(s => s.Network))
        {
            var v = BgpPlan.Version(session.Family);
            text.Append(
                $$"""
                protocol kernel { ipv{{v}} { export all; }; }

                protocol bgp ipvland{{v}} {
                  local as {{plan.RouterAs}};
                  neighbor range {{session.Network}} as {{plan.As}};
                  dynamic name "ipvland{{v}}_";
                  bfd on;
                  graceful restart on;
                  ipv{{v}} { import {{Import(plan, session.Family)}}; export none; };
                }

                """
            );
        }

        return text.ToString();
    }

    private static string Export(BgpPlan plan, BgpSession session)
    {
        var text = new StringBuilder();
        foreach (var (subnets, hop) in plan.Elsewhere(session))
            text.Append($"\n    if net ~ {Set(subnets)} then bgp_next_hop = {hop}; # on the link of these containers");
        var unreachable = plan.OutOfReach(session.Family).SelectMany(n => BgpPlan.Subnets(n, session.Family)).ToList();
        if (unreachable.Count > 0)
            text.Append($"\n    if net ~ {Set(unreachable)} then reject;");
        return text.Length == 0 ? "all" : $"filter {{{text}\n    accept;\n  }}";
    }

    private static string Import(BgpPlan plan, AddressFamily family) =>
        plan.Subnets(family) is { Count: > 0 } subnets ? $"where net ~ {Set(subnets)}" : "none";

    private static string Set(IEnumerable<string> subnets) => $"[ {string.Join(", ", subnets.Select(s => s + "+"))} ]";
}
