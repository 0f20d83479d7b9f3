using System.Collections.Immutable;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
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
            CreateNetworkCommand c => NetworkSpecReader.TooLarge(c.Request) ?? Long(("the idempotency key", c.Key)),
            RemoveNetworkCommand c => Long(("network", c.Network)),
            RecoverNetworkCommand c => Long(("network", c.Network)),
            JoinEndpointCommand c => Check(c),
            LeaveEndpointCommand c => Long(("endpoint", c.Endpoint)),
            RemoveEndpointCommand c => Long(("endpoint", c.Endpoint), ("network", c.Network)),
            CheckEndpointCommand c => Long(("endpoint", c.Endpoint), ("network", c.Network)) ?? Check(c.Wish),
            CheckNetworkCommand c => Long(("network", c.Network)) ?? Addresses(c.Addresses) ?? Check(c.Wish),
            MergeClusterCommand c => Long(("address", c.Address)),
            ForgetHostCommand c => Long(("host", c.Host)),
            ChangeAccessCommand c => Long(("holder", c.Holder)),
            BindNetworkCommand c => Long(("network", c.Network), ("the runtime's name of the network", c.Key)),
            UnbindNetworkCommand c => Long(("the runtime's name of the network", c.Key)),
            ReserveAddressCommand c => Long(("network", c.Network)),
            ReleaseReservationCommand c => Long(("network", c.Network)),
            CreateEndpointCommand c => Long(
                ("network", c.Network),
                ("ip", c.Ip),
                ("ip6", c.Ip6),
                ("mac", c.Mac),
                ("ports", c.Ports)
            ),
            HandOverEndpointCommand c => Long(("the path of the sandbox", c.Sandbox)),
            WatchCommand c => Long(
                ("the cursor of events", c.Events),
                ("the mark of state", c.State),
                ("network", c.Network),
                ("endpoint", c.Endpoint)
            ),
            _ => null,
        };

    private static Refusal? Check(JoinEndpointCommand c) =>
        Long(
            ("network", c.Network),
            ("netns", c.Netns),
            ("name", c.Name),
            ("ip", c.Ip),
            ("ip6", c.Ip6),
            ("ifname", c.Interface),
            ("the idempotency key", c.Key)
        )
        ?? Addresses(c.Addresses ?? [])
        ?? Many(
            RefusalCodes.RouteInvalid,
            "routes",
            c.Routes ?? [],
            InputLimits.Routes,
            "give it routes to larger prefixes"
        )
        ?? Check(c.Wish);

    private static Refusal? Check(ExpectedNetwork? wish) =>
        wish is { Like: { } like } ? NetworkSpecReader.TooLarge(like) : null;

    private static Refusal? Addresses(ImmutableArray<string> addresses) =>
        Many(
            RefusalCodes.AddressInvalid,
            "addresses",
            addresses,
            InputLimits.Addresses,
            "let it join a second network, or make another endpoint"
        );

    private static Refusal? Many(string code, string what, ImmutableArray<string> texts, int most, string wayOut)
    {
        if (texts.Length > most)
            return new(code, $"{what}: {texts.Length} are too many for one endpoint, which may have {most}: {wayOut}.");
        return texts.FirstOrDefault(t => t.Length > InputLimits.AddressText) is { } text
            ? new(
                code,
                $"{what}: a text of {text.Length} characters is among them, and none needs more than "
                    + $"{InputLimits.AddressText}: write each like 10.1.0.9 or 10.0.0.0/8."
            )
            : null;
    }

    private static Refusal? Long(params ReadOnlySpan<(string What, string? Text)> texts)
    {
        foreach (var (what, text) in texts)
        {
            if (text?.Length > InputLimits.Text)
            {
                return new(
                    RefusalCodes.RequestInvalid,
                    $"{what}: it has {text.Length} characters, and may have "
                        + $"{InputLimits.Text}: look whether something else got there by mistake."
                );
            }
        }

        return null;
    }
}
