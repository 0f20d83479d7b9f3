namespace IpvlanActors.Domain.Deciding;

/// <summary>
/// Request size limits for all APIs, checked before any other validation. They exceed normal use but keep one request
/// from delaying others. They do not apply to data that is already persisted.
/// </summary>
/// <remarks>A test checks that host/manual/limits.md documents the same limits.</remarks>
public static class InputLimits
{
    /// <summary>The maximum length of a network name.</summary>
    public const int MaxNetworkNameLength = 64;

    /// <summary>The maximum length of an endpoint name.</summary>
    public const int MaxEndpointNameLength = 128;

    /// <summary>
    /// The maximum length of each list in a network: subnets, gateways, ranges, auxiliary addresses, options, labels.
    /// </summary>
    public const int MaxNetworkListItems = 1000;

    /// <summary>
    /// The maximum combined size of a network's options, labels and addresses. Every host stores them and receives them
    /// again whenever an address block is assigned.
    /// </summary>
    public const int MaxNetworkBytes = 16 * 1024;

    /// <summary>The maximum number of addresses per endpoint.</summary>
    public const int MaxAddresses = 32;

    /// <summary>The maximum number of routes per endpoint.</summary>
    public const int MaxRoutes = 1000;

    /// <summary>The maximum length of an address, prefix or route. The longest route is under 100 characters.</summary>
    public const int MaxAddressLength = 128;

    /// <summary>The maximum length of any other string, sized to fit a path.</summary>
    public const int MaxTextLength = 4096;

    /// <summary>The maximum length of an idempotency key.</summary>
    public const int MaxKeyLength = 255;

    public static Refusal? CheckLength(params ReadOnlySpan<(string What, string? Text)> values)
    {
        foreach (var (fieldName, text) in values)
        {
            if (text?.Length > MaxTextLength)
            {
                return new(
                    RefusalCodes.RequestInvalid,
                    $"{fieldName}: value is too long ({text.Length} characters, maximum {MaxTextLength})."
                );
            }
        }

        return null;
    }

    public static Refusal? CheckAddresses(ImmutableArray<string> addresses) =>
        CheckList(
            RefusalCodes.AddressInvalid,
            "addresses",
            addresses,
            MaxAddresses,
            "Join a second network, or create another endpoint"
        );

    public static Refusal? CheckRoutes(ImmutableArray<string> routes) =>
        CheckList(RefusalCodes.RouteInvalid, "routes", routes, MaxRoutes, "Combine them into larger prefixes");

    internal static Refusal? CheckList(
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
        return values.FirstOrDefault(t => t.Length > MaxAddressLength) is { } text
            ? new(
                code,
                $"{fieldName}: an entry is too long ({text.Length} characters, maximum "
                    + $"{MaxAddressLength}). Use a value such as {example}."
            )
            : null;
    }
}
