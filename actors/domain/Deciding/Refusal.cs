namespace IpvlanActors.Domain.Deciding;

/// <summary>
/// The reason a request was rejected. <paramref name="Code"/> is stable (see <see cref="RefusalCodes"/>).
/// <paramref name="Text"/> is a human-readable message that names the input, the violated rule and the fix.
/// </summary>
public sealed record Refusal(string Code, string Text)
{
    public override string ToString() => $"{Text} [{Code}]";
}
