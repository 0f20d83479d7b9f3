using Google.Protobuf;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Runtime.Clustering.Merge;

/// <summary>A cluster with another CA, which the cluster connection cannot reach until the merge.</summary>
public interface IForeignCluster
{
    /// <summary>Returns a host's reply to one request of the merge preview, or null if it gave none.</summary>
    Task<SurveyMessage?> Ask(string address, SurveyMessage request);

    /// <summary>Stores a certificate from that cluster on this host and its peers, without using it yet.</summary>
    /// <param name="peers">The addresses of the other joining hosts.</param>
    /// <returns>Null on success.</returns>
    Task<Refusal?> Prepare(ImmutableArray<string> peers);

    /// <summary>
    /// Changes this host to the stored certificate. Called after its journal has recorded the merge, while the cluster
    /// connection is closed. A failure is reported and retried in the background.
    /// </summary>
    void Enter();
}

/// <summary>A cluster message in its wire format, for a connection without Akka.</summary>
public sealed record SurveyMessage(string Manifest, ReadOnlyMemory<byte> Body)
{
    internal static SurveyMessage Encode(object message)
    {
        var codec = ClusterMessageCodec.ByType[message.GetType()];
        return new(codec.Manifest, codec.Write(message).ToByteArray());
    }

    /// <summary>Returns the message, or null if this version cannot read it.</summary>
    internal object? Decode()
    {
        try
        {
            return ClusterMessageCodec.ByManifest.GetValueOrDefault(Manifest)?.Read(Body.ToArray());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}
