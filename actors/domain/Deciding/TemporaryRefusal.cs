namespace IpvlanActors.Domain.Deciding;

/// <summary>
/// A refusal whose cause ends within about a minute, even if every other host stays off. The request had no effect.
/// Container runtimes do not retry, so the node holds such a request and its plugins repeat it.
/// </summary>
public sealed record TemporaryRefusal(string Code, string Text) : Refusal(Code, Text);
