namespace IpvlanActors.Ctl.Compose;

/// <summary>Ends <c>ipvlanctl compose</c>.</summary>
/// <param name="error">The error to print, or null if it has been printed already.</param>
internal sealed class ComposeException(NodeCallResult? error, int exitCode = ExitCode.Refused) : Exception
{
    public const string Code = "compose-refused";

    public static ComposeException Refuse(params IEnumerable<string> reasons) =>
        new(new NodeCallError([.. reasons.Distinct().Select(text => new ProblemReason(Code, text))]));

    public static void ThrowIfAny(IReadOnlyCollection<string> reasons)
    {
        if (reasons.Count > 0)
            throw Refuse(reasons);
    }

    public static void ThrowIfFailed(int exitCode)
    {
        if (exitCode != ExitCode.Success)
            throw new ComposeException(null, exitCode);
    }

    public static byte[] GetBody(NodeCallResult result) =>
        result is NodeCallSuccess(var body) ? body : throw new ComposeException(result);

    public int Report(Session session) => error is null ? exitCode : session.ReportError(error);
}
