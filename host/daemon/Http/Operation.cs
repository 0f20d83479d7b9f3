namespace IpvlanActors.Daemon.Http;

/// <summary>The OpenAPI metadata that cannot be derived from a route itself.</summary>
/// <param name="Summary">A one-sentence description.</param>
/// <param name="ResponseType">The response contract type, or null if there is no body.</param>
/// <param name="Status">The status code on success.</param>
internal sealed record Operation(string Summary, Type? ResponseType, int Status)
{
    public Type? RequestType { get; init; }

    /// <summary>The media type of the response.</summary>
    public string MediaType { get; init; } = "application/json";

    /// <summary>The message types carried by a non-JSON response.</summary>
    public IReadOnlyList<Type> MessageTypes { get; init; } = [];

    public IReadOnlyList<OperationParameter> Parameters { get; init; } = [];
}

/// <param name="In">The parameter location, <c>query</c> or <c>header</c>.</param>
internal sealed record OperationParameter(string Name, string In, string Description, string Type = "string");

internal static class OperationMetadata
{
    public static readonly OperationParameter[] PagingParameters =
    [
        new(
            "limit",
            "query",
            $"Page size, from 1 to {Paging.MaxLimit}. Pages are sorted by key, and the Link header points to "
                + "the next page.",
            "integer"
        ),
        new("after", "query", "Return the items after this key."),
    ];

    public static readonly OperationParameter[] IdempotencyParameters =
    [
        new(
            "Idempotency-Key",
            "header",
            "Makes retries safe. Repeating a request with the same key and body returns the original result. "
                + "Reusing the key with a different body is rejected. The key is kept for as long as the resource "
                + "it created exists."
        ),
    ];

    /// <summary>Attaches OpenAPI metadata to a route. A test checks that every route has it.</summary>
    public static RouteHandlerBuilder WithOperation(this RouteHandlerBuilder route, Operation operation) =>
        route.WithMetadata(operation);

    public static RouteHandlerBuilder WithOperation(
        this RouteHandlerBuilder route,
        string summary,
        Type? responseType,
        params OperationParameter[] parameters
    ) =>
        route.WithOperation(
            new Operation(
                summary,
                responseType,
                responseType is null ? StatusCodes.Status204NoContent : StatusCodes.Status200OK
            )
            {
                Parameters = parameters,
            }
        );
}
