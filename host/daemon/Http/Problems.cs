using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.WebUtilities;

namespace IpvlanActors.Daemon.Http;

/// <summary>Converts rejected commands to HTTP error responses (RFC 9457 problem details).</summary>
internal static class Problems
{
    public const string ContentType = "application/problem+json";

    /// <summary>The maximum Retry-After in seconds. The value is randomized to spread out retries.</summary>
    public const int MaxRetryAfterSeconds = 5;

    private const string TypePrefix = "urn:ipvland:refusal:";

    public static IResult From(Refused refused, int? status = null)
    {
        var code = status ?? GetStatusCode(refused.Reasons[0].Code);
        var problem = Results.Json(Create(refused.Reasons, code), ContractJson.Default.Problem, ContentType, code);
        return refused.Reasons[0] is TemporaryRefusal or { Code: RefusalCodes.Busy }
            ? new RetryAfterResult(problem)
            : problem;
    }

    public static Problem Create(IReadOnlyList<Refusal> reasons, int status) =>
        new(ReasonPhrases.GetReasonPhrase(status), status, [.. reasons.Select(r => new ProblemReason(r.Code, r.Text))])
        {
            Type = TypePrefix + reasons[0].Code,
            Detail = string.Join(' ', reasons.Select(r => r.Text)),
        };

    public static IResult From(string code, string text, int? status = null) =>
        From(new Refused(new Refusal(code, text)), status);

    public static int GetStatusCode(string code) =>
        code switch
        {
            RefusalCodes.NetworkUnknown
            or RefusalCodes.EndpointUnknown
            or RefusalCodes.HostUnknown
            or RefusalCodes.RuleUnknown
            or RefusalCodes.CredentialUnknown
            or RefusalCodes.RequestUnknown
            or RefusalCodes.JournalUnknown => StatusCodes.Status404NotFound,
            RefusalCodes.NetworkExists
            or RefusalCodes.SubnetTaken
            or RefusalCodes.ParentInUse
            or RefusalCodes.NetworkInUse
            or RefusalCodes.ApplyIncomplete
            or RefusalCodes.EndpointExists
            or RefusalCodes.NetworkDiffers
            or RefusalCodes.AddressInUse
            or RefusalCodes.AddressReserved
            or RefusalCodes.AddressElsewhere
            or RefusalCodes.AddressesExhausted
            or RefusalCodes.PoolsExhausted
            or RefusalCodes.InterfaceExists
            or RefusalCodes.PortInUse
            or RefusalCodes.ReferenceAmbiguous
            or RefusalCodes.HostAlive
            or RefusalCodes.MergeConflict
            or RefusalCodes.HostExists
            or RefusalCodes.CredentialExists
            or RefusalCodes.ClockSkew
            or RefusalCodes.AlreadyMember
            or RefusalCodes.NotEnrolled
            or RefusalCodes.CaKeyMissing
            or RefusalCodes.RegistryHere
            or RefusalCodes.KeyReused => StatusCodes.Status409Conflict,
            RefusalCodes.RegistryUnreachable
            or RefusalCodes.HostUnreachable
            or RefusalCodes.JournalFailed
            or RefusalCodes.NotReady
            or RefusalCodes.NetworkRemoving
            or RefusalCodes.IdentityChanged
            or RefusalCodes.Fenced
            or RefusalCodes.LeaseFailed
            or RefusalCodes.Busy => StatusCodes.Status503ServiceUnavailable,
            RefusalCodes.HistoryCompacted => StatusCodes.Status410Gone,
            RefusalCodes.OutcomeUnknown => StatusCodes.Status504GatewayTimeout,
            RefusalCodes.InternalError => StatusCodes.Status500InternalServerError,
            RefusalCodes.Unauthorized => StatusCodes.Status401Unauthorized,
            RefusalCodes.Forbidden => StatusCodes.Status403Forbidden,
            _ => StatusCodes.Status400BadRequest,
        };

    /// <summary>Adds a Retry-After header to a response.</summary>
    private sealed class RetryAfterResult(IResult problem) : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext)
        {
            var seconds = Random.Shared.Next(1, MaxRetryAfterSeconds + 1);
            httpContext.Response.Headers.RetryAfter = seconds.ToString(CultureInfo.InvariantCulture);
            return problem.ExecuteAsync(httpContext);
        }
    }
}

/// <summary>Reports malformed requests as client errors and all other exceptions as server errors.</summary>
internal sealed class ProblemMiddleware(RequestDelegate next, ILoggingAdapter log)
{
    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            await next(context);
            if (
                context.Response is
                { HasStarted: false, StatusCode: >= StatusCodes.Status400BadRequest, ContentType: null }
            )
            {
                await FromStatusCode(context).ExecuteAsync(context);
            }
        }
        catch (Exception e) when (!context.Response.HasStarted && e is BadHttpRequestException or JsonException)
        {
            await InvalidRequest(context.Request, e).ExecuteAsync(context);
        }
        catch (Exception e)
            when (e is OperationCanceledException or ObjectDisposedException
                && context.RequestAborted.IsCancellationRequested
            )
        {
            // The client has disconnected or the server has shut down, so no response can be sent.
        }
        catch (Exception e) when (!context.Response.HasStarted)
        {
            var refusal = Faults.ToRefusal(
                log,
                e,
                $"{context.Request.Method} {context.Request.Path}",
                isMutating: !HttpMethods.IsGet(context.Request.Method)
            );
            await Problems.From(new Refused(refusal)).ExecuteAsync(context);
        }
    }

    /// <summary>Builds a problem body for an error status that ASP.NET Core returned without one.</summary>
    private static IResult FromStatusCode(HttpContext context)
    {
        var (request, status) = (context.Request, context.Response.StatusCode);
        return status switch
        {
            StatusCodes.Status404NotFound => Problems.From(
                RefusalCodes.RequestUnknown,
                $"API route {request.Method} {request.Path} not found. Run 'ipvlanctl version' to compare "
                    + "the versions of the client and the daemon. 'GET /v1/openapi.json' lists all routes."
            ),
            StatusCodes.Status400BadRequest when RequestErrors.DescribeInvalidParameter(request) is { } reason =>
                Problems.From(RefusalCodes.RequestInvalid, $"invalid request: {reason}"),
            StatusCodes.Status405MethodNotAllowed => Problems.From(
                RefusalCodes.RequestUnknown,
                $"{request.Path} does not support {request.Method}. Allowed methods: {context.Response.Headers.Allow}.",
                status
            ),
            StatusCodes.Status415UnsupportedMediaType => UnsupportedMediaType(request),
            StatusCodes.Status413PayloadTooLarge => TooLarge(),
            _ => Problems.From(
                RefusalCodes.RequestInvalid,
                $"{request.Method} {request.Path} failed with status {status}.",
                status
            ),
        };
    }

    private static IResult InvalidRequest(HttpRequest request, Exception e) =>
        (e as BadHttpRequestException)?.StatusCode switch
        {
            StatusCodes.Status413PayloadTooLarge => TooLarge(),
            StatusCodes.Status415UnsupportedMediaType => UnsupportedMediaType(request),
            _ => Problems.From(RefusalCodes.RequestInvalid, $"invalid request: {RequestErrors.Describe(request, e)}"),
        };

    private static IResult UnsupportedMediaType(HttpRequest request) =>
        Problems.From(
            RefusalCodes.RequestInvalid,
            $"unsupported Content-Type {request.ContentType ?? "(none)"}: {request.Path} requires application/json.",
            StatusCodes.Status415UnsupportedMediaType
        );

    private static IResult TooLarge() =>
        Problems.From(
            RefusalCodes.RequestInvalid,
            $"the request body exceeds the limit of {ApiServer.MaxBodyBytes} bytes.",
            StatusCodes.Status413PayloadTooLarge
        );
}
