namespace IpvlanActors.Domain.Listings;

/// <summary>A host that has not confirmed a change. It applies the change automatically as soon as it can.</summary>
/// <param name="State"><c>unreachable</c>, <c>failed</c>, or <c>late</c> if it did not confirm in time.</param>
/// <param name="Reason">The rest of a sentence that starts with the host's name.</param>
public sealed record PendingHost(string Host, string State, string Reason)
{
    public const string Unreachable = "unreachable";
    public const string Failed = "failed";
    public const string Late = "late";
}
