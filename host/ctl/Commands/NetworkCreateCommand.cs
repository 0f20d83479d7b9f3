using System.CommandLine.Completions;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// The <c>network create</c> command. Accepts Docker's flags, so that Docker's examples work unchanged.
/// </summary>
internal sealed class NetworkCreateCommand
{
    private readonly Argument<string> _name = Flags.Ref("NAME", "The network's name");
    private readonly Option<string[]> _subnets = Flags.List(
        "--subnet",
        "CIDR",
        "IPv4 or IPv6 subnet (default: allocated from a default pool)"
    );
    private readonly Option<string[]> _gateways = Flags.List(
        "--gateway",
        "ADDRESS",
        "Gateway address, applied to the subnet that contains it"
    );
    private readonly Option<string[]> _ranges = Flags.List(
        "--ip-range",
        "CIDR",
        "Allocate addresses only from this range within a subnet, also as FIRST-LAST"
    );
    private readonly Option<string[]> _reserved = Flags.Pairs(
        ["--aux-address"],
        "name=address",
        "Reserve an address so that it is never allocated"
    );
    private readonly Option<string[]> _options = Flags.Pairs(
        ["--opt", "-o"],
        "key=value",
        "Set a driver option (listed below)"
    );
    private readonly Option<string[]> _labels = Flags.Pairs(
        ["--label"],
        "key=value",
        "Set a label",
        allowKeyOnly: true
    );
    private readonly Option<bool> _internal = Flags.Switch(
        "--internal",
        "Allow no external access. Without NAT, containers reach only those on the same host"
    );
    private readonly Option<bool> _ipv4 = Flags.Switch(
        "--ipv4",
        "Enable IPv4. Use --ipv4=false to disable it",
        defaultValue: true
    );
    private readonly Option<bool> _ipv6 = Flags.Switch(
        "--ipv6",
        "Enable IPv6. Uses a default pool unless an IPv6 --subnet is specified"
    );
    private readonly Option<string?> _driver = Flags.Choice(
        "--driver",
        "Accepted for Docker compatibility. macvlan is short for '-o link=macvlan'",
        "ipvlan",
        "ipvland",
        MacvlanOptions.Macvlan
    );

    public static Verb Build(GlobalOptions globals) => new NetworkCreateCommand().BuildCommand(globals);

    private Verb BuildCommand(GlobalOptions globals)
    {
        _driver.Aliases.Add("-d");
        _options.CompletionSources.Add(context =>
            Flags.IsAfterFlag(context)
                ? NetworkOptions.All.SelectMany(o => o.Completions).Select(b => new CompletionItem(b))
                : []
        );
        var verb = new Verb(
            "create",
            "Create a network and print its ID",
            "ipvlanctl network create -o nat=on shop",
            "ipvlanctl network create --subnet=192.168.1.0/24 --gateway=192.168.1.1 -o parent=eth0 db_net",
            "ipvlanctl network create -o parent=eth0.20 --subnet=192.168.20.0/24 ipvlan20",
            "ipvlanctl network create -o ipvlan_mode=l3 --subnet=192.168.214.0/24 --subnet=10.1.214.0/24 ipnet210",
            "ipvlanctl network create --internal isolated2"
        )
        {
            Fields = c => c.NetworkCreatedReply,
            ProgressText = "waiting for the cluster's registry to create the network",
            Keys =
            [
                ("Driver options (-o key=value)", [.. NetworkOptions.Common.Select(o => (o.Usage, o.Description))]),
                ("Advanced driver options", [.. NetworkOptions.Advanced.Select(o => (o.Usage, o.Description))]),
            ],
        };
        verb.Validators.Add(result =>
        {
            if (
                result.GetResult(_ipv6) is { Implicit: false }
                && !result.GetValue(_ipv6)
                && FindIpv6Subnet(result.GetValue(_subnets)) is { } subnet
            )
            {
                result.AddError($"--ipv6=false: conflicts with --subnet {subnet}");
            }
        });
        return verb.With(
                _name,
                _subnets,
                _gateways,
                _ranges,
                _reserved,
                _internal,
                _ipv4,
                _ipv6,
                _options,
                _labels,
                _driver
            )
            .WithAction(globals, Run);
    }

    private Task<int> Run(Session session)
    {
        return session.Create(
            "v1/networks",
            BuildRequest(session),
            c => (c.CreateNetworkRequest, c.NetworkCreatedReply),
            reply =>
            {
                foreach (var warning in reply.Warnings ?? [])
                    session.WriteNote(warning);
                return reply.Id;
            }
        );
    }

    private CreateNetworkRequest BuildRequest(Session session) =>
        new(
            session.Get(_name),
            Flags.SplitValues(session.Get(_subnets)),
            Flags.SplitValues(session.Get(_gateways)),
            Flags.SplitValues(session.Get(_ranges)),
            Flags.Pairs(session.Get(_reserved)),
            session.Get(_internal),
            session.Get(_ipv4),
            Flags.Pairs(
                session.Get(_driver) == MacvlanOptions.Macvlan
                    ? ["link=macvlan", .. session.Get(_options) ?? []]
                    : session.Get(_options)
            ),
            Flags.Pairs(session.Get(_labels))
        )
        {
            Ipv6 = session.Get(_ipv6),
        };

    private static string? FindIpv6Subnet(string[]? subnets) =>
        Flags.SplitValues(subnets).FirstOrDefault(s => s.Contains(':', StringComparison.Ordinal));
}
