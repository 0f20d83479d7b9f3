namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>The reply to an <see cref="IHostQuery"/> that failed on the queried host.</summary>
public sealed record HostQueryRefused(Refusal Reason) : IClusterMessage, IRefusalReply;
