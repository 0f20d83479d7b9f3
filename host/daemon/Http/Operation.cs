using Microsoft.AspNetCore.Http.Metadata;

namespace IpvlanActors.Daemon.Http;

/// <summary>The facts about a route, for OpenAPI and authorization, that cannot be derived from its handler.</summary>
/// <param name="Summary">A one-sentence description.</param>
/// <param name="ResponseType">The response contract type, or null if there is no body.</param>
internal sealed record Operation(string Summary, Type? ResponseType, params OperationParameter[] Parameters)
{
    /// <summary>The status code on success.</summary>
    public int Status { get; init; } = ResponseType is null ? StatusCodes.Status204NoContent : StatusCodes.Status200OK;

    /// <summary>The lowest role that may use the route, or null to leave it to <see cref="GetRole"/>.</summary>
    public CallerRole? Role { get; init; }

    /// <summary>The media type of the response.</summary>
    public string MediaType { get; init; } = "application/json";

    /// <summary>The message types carried by a non-JSON response.</summary>
    public IReadOnlyList<Type> MessageTypes { get; init; } = [];

    /// <summary>
    /// Returns the role to check before the body is read. Unless the route specifies one, a query requires the reader
    /// role and a change the admin role. The dispatcher authorizes each command again, including its network.
    /// </summary>
    public static CallerRole GetRole(HttpContext context) =>
        (context.GetEndpoint()?.Metadata.GetMetadata<Operation>(), context.Request.Method) switch
        {
            ({ Role: { } role }, _) => role,
            (_, "GET" or "HEAD") => CallerRole.Reader,

            // No route matched, so the response is 404, 405 or 415.
            _ when context.GetEndpoint() is not RouteEndpoint => CallerRole.Connect,
            _ => CallerRole.Admin,
        };

    /// <summary>Returns the contract type of a route's request body, or null if it has none.</summary>
    public static Type? GetRequestType(Endpoint? route) => route?.Metadata.GetMetadata<IAcceptsMetadata>()?.RequestType;
}

/// <param name="In">The parameter location, <c>query</c> or <c>header</c>.</param>
internal sealed record OperationParameter(string Name, string In, string Description, string Type = "string");

internal static class OperationMetadata
{
    private static readonly OperationParameter[] PagingParameters =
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

    public static readonly OperationParameter IdempotencyKey = new(
        "Idempotency-Key",
        "header",
        "Makes retries safe. Repeating a request with the same key and body returns the original result. "
            + "Reusing the key with a different body is rejected. The key is kept for as long as the resource "
            + "it created exists."
    );

    /// <summary>Returns the Idempotency-Key header, which the node validates, or null if it is absent.</summary>
    public static string? GetIdempotencyKey(this HttpContext http) =>
        http.Request.Headers.TryGetValue(IdempotencyKey.Name, out var value) ? value.ToString() : null;

    /// <summary>Attaches OpenAPI metadata to a route. A test checks that every route has it.</summary>
    public static RouteHandlerBuilder WithOperation(this RouteHandlerBuilder route, Operation operation) =>
        route.WithMetadata(operation);

    public static RouteHandlerBuilder WithOperation(
        this RouteHandlerBuilder route,
        string summary,
        Type? responseType,
        params OperationParameter[] parameters
    ) => route.WithOperation(new(summary, responseType, parameters));

    /// <summary>Describes a route that responds with <see cref="Paging.List"/>.</summary>
    public static RouteHandlerBuilder WithList<TItem>(
        this RouteHandlerBuilder route,
        string summary,
        params OperationParameter[] filters
    ) => route.WithOperation(summary, typeof(IReadOnlyList<TItem>), [.. PagingParameters, .. filters]);

    /// <summary>Describes a route that sends a command, and gives the route the command's role.</summary>
    public static RouteHandlerBuilder WithCommand<TCommand>(
        this RouteHandlerBuilder route,
        string summary,
        Type? responseType,
        params OperationParameter[] parameters
    )
        where TCommand : IRequiresRole =>
        route.WithOperation(new(summary, responseType, parameters) { Role = TCommand.Role });
}
