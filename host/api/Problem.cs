namespace IpvlanActors.Api;

/// <summary>An RFC 9457 error response (application/problem+json) that lists every reason for the failure.</summary>
/// <param name="Status">
/// The HTTP status: 400 invalid input, 401 not authenticated, 403 permission denied, 404 not found, 409 conflict, 500
/// internal error, 503 temporarily unavailable (nothing was changed) or 504 timed out (the outcome is unknown).
/// </param>
public sealed record Problem(string Title, int Status, IReadOnlyList<ProblemReason> Reasons)
{
    /// <summary><c>urn:ipvland:refusal:</c> followed by the code of the first reason.</summary>
    public string Type { get; init; } = "about:blank";

    /// <summary>The messages of all reasons, concatenated.</summary>
    public string Detail { get; init; } = "";
}

/// <param name="Code">A stable, machine-readable error code.</param>
/// <param name="Text">A message that explains what failed, why, and how to fix it.</param>
public sealed record ProblemReason(string Code, string Text);
