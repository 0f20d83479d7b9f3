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
            CreateNetworkCommand c => NetworkSpecReader.TooLarge(c.Request) ?? Long(("idempotency key", c.Key)),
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
            BindNetworkCommand c => Long(("network", c.Network), ("runtime network ID", c.Key)),
            UnbindNetworkCommand c => Long(("runtime network ID", c.Key)),
            ReserveAddressCommand c => Long(("network", c.Network)),
            ReleaseReservationCommand c => Long(("network", c.Network)),
            CreateEndpointCommand c => Long(
                ("network", c.Network),
                ("ip", c.Ip),
                ("ip6", c.Ip6),
                ("mac", c.Mac),
                ("ports", c.Ports)
            ),
            HandOverEndpointCommand c => Long(("sandbox path", c.Sandbox)),
            WatchCommand c => Long(
                ("event cursor", c.Events),
                ("state cursor", c.State),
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
            ("idempotency key", c.Key)
        )
        ?? Addresses(c.Addresses ?? [])
        ?? Many(
            RefusalCodes.RouteInvalid,
            "routes",
            c.Routes ?? [],
            InputLimits.Routes,
            "Combine them into larger prefixes"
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
            "Join a second network, or create another endpoint"
        );

    private static Refusal? Many(string code, string what, ImmutableArray<string> texts, int most, string wayOut)
    {
        if (texts.Length > most)
            return new(code, $"{what}: {texts.Length} exceeds the limit of {most} per endpoint. {wayOut}.");
        return texts.FirstOrDefault(t => t.Length > InputLimits.AddressText) is { } text
            ? new(
                code,
                $"{what}: an entry is too long ({text.Length} characters, maximum {InputLimits.AddressText}). Use a "
                    + "value such as 10.1.0.9 or 10.0.0.0/8."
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
                    $"{what}: value is too long ({text.Length} characters, maximum {InputLimits.Text})."
                );
            }
        }

        return null;
    }
}
