using Akka.Actor;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Published when this host's certificate or CA differs from the one its connection uses.</summary>
public sealed class CredentialsRenewed : INoSerializationVerificationNeeded
{
    private CredentialsRenewed() { }

    public static CredentialsRenewed Instance { get; } = new();
}
