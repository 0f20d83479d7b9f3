namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Searches a host's journal for current and former endpoints.</summary>
public sealed record WhoisQuery(EndpointSearch Search) : IHostQuery<WhoisReply>;

public sealed record WhoisReply(EndpointMatches Matches) : IClusterMessage;
