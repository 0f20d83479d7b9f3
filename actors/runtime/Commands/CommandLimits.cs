using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Checks a command's strings and lists against <see cref="InputLimits"/> before it is queued or parsed.
/// </summary>
internal static class CommandLimits
{
    public static Refusal? Check(INodeCommand command) =>
        command switch
        {
            CreateNetworkCommand c => NetworkSpecReader.CheckLimits(c.Request)
                ?? CheckLength(("idempotency key", c.Key), ("sharedAs", c.SharedAs)),
            UpdateNetworkCommand c => CheckLength(("network", c.Network))
                ?? NetworkSpecReader.CheckLimits(c.Change.Definition ?? c.Change.Add)
                ?? NetworkSpecReader.CheckLimits(new() { Name = c.Network, Subnets = [.. c.Change.Removals] }),
            ListNetworkHostsCommand c => CheckLength(("network", c.Network)),
            ApplyNetworksCommand c => c.Desired.CheckLimits(),
            RemoveNetworkCommand c => CheckLength(("network", c.Network)),
            RecoverNetworkCommand c => CheckLength(("network", c.Network)),
            JoinEndpointCommand c => Check(c),
            RepairEndpointCommand c => CheckLength(("endpoint", c.Endpoint)),
            LeaveEndpointCommand c => CheckLength(("endpoint", c.Endpoint)),
            RemoveEndpointCommand c => CheckLength(("endpoint", c.Endpoint), ("network", c.Network)),
            CheckEndpointCommand c => CheckLength(("endpoint", c.Endpoint), ("network", c.Network))
                ?? Check(c.Expected),
            CheckNetworkCommand c => CheckLength(("network", c.Network))
                ?? CheckAddresses(c.Addresses)
                ?? Check(c.Expected),
            MergeClusterCommand c => CheckLength(("address", c.Address)),
            TraceCommand c => CheckLength(("from", c.From), ("to", c.To)),
            ForgetHostCommand c => CheckLength(("host", c.Host)),
            ChangeAccessCommand c => CheckLength(("holder", c.Holder)),
            BindNetworkCommand c => CheckLength(("network", c.Network), ("runtime network ID", c.Key)),
            UnbindNetworkCommand c => CheckLength(("runtime network ID", c.Key)),
            ReserveAddressCommand c => CheckLength(("network", c.Network), ("container name", c.Identity)),
            ReleaseReservationCommand c => CheckLength(("network", c.Network)),
            CreateEndpointCommand c => CheckLength(
                ("network", c.Network),
                ("ip", c.Ip),
                ("ip6", c.Ip6),
                ("mac", c.Mac),
                ("ports", c.Ports)
            ) ?? CheckPorts(c.Publish),
            HandOverEndpointCommand c => CheckLength(("sandbox path", c.Sandbox)),
            WatchCommand c => CheckLength(
                ("event cursor", c.Events),
                ("state cursor", c.State),
                ("network", c.Network),
                ("endpoint", c.Endpoint)
            ),
            _ => null,
        };

    private static Refusal? Check(JoinEndpointCommand c) =>
        CheckLength(
            ("network", c.Network),
            ("netns", c.Netns),
            ("name", c.Name),
            ("ip", c.Ip),
            ("ip6", c.Ip6),
            ("ifname", c.Interface),
            ("idempotency key", c.Key)
        )
        ?? CheckAddresses(c.Addresses ?? [])
        ?? CheckPorts(c.Publish)
        ?? CheckList(
            RefusalCodes.RouteInvalid,
            "routes",
            c.Routes ?? [],
            InputLimits.MaxRoutes,
            "Combine them into larger prefixes"
        )
        ?? Check(c.Expected);

    private static Refusal? Check(ExpectedNetwork? expected) =>
        expected is { Definition: { } request } ? NetworkSpecReader.CheckLimits(request) : null;

    private static Refusal? CheckAddresses(ImmutableArray<string> addresses) =>
        CheckList(
            RefusalCodes.AddressInvalid,
            "addresses",
            addresses,
            InputLimits.MaxAddresses,
            "Join a second network, or create another endpoint"
        );

    private static Refusal? CheckPorts(ImmutableArray<string> ports) =>
        CheckList(RefusalCodes.PortInvalid, "ports", ports, PortRules.MaxPorts, "Publish fewer ports", "8080:80");

    private static Refusal? CheckList(
        string code,
        string fieldName,
        ImmutableArray<string> values,
        int maxCount,
        string remedy,
        string example = "10.1.0.9 or 10.0.0.0/8"
    )
    {
        if (values.Length > maxCount)
            return new(code, $"{fieldName}: {values.Length} exceeds the limit of {maxCount} per endpoint. {remedy}.");
        return values.FirstOrDefault(t => t.Length > InputLimits.MaxAddressLength) is { } text
            ? new(
                code,
                $"{fieldName}: an entry is too long ({text.Length} characters, maximum "
                    + $"{InputLimits.MaxAddressLength}). Use a value such as {example}."
            )
            : null;
    }

    private static Refusal? CheckLength(params ReadOnlySpan<(string What, string? Text)> values)
    {
        foreach (var (fieldName, text) in values)
        {
            if (text?.Length > InputLimits.MaxTextLength)
            {
                return new(
                    RefusalCodes.RequestInvalid,
                    $"{fieldName}: value is too long ({text.Length} characters, maximum {InputLimits.MaxTextLength})."
                );
            }
        }

        return null;
    }
}
