using Google.Protobuf;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Journal.Mapping;

namespace IpvlanActors.Journal;

/// <summary>Encodes a lease as the journal does, for a copy outside it.</summary>
public static class LeaseCodec
{
    public static string Write(Lease lease) => Convert.ToBase64String(lease.ToProto().ToByteArray());

    /// <summary>Returns the lease, or null if the text is damaged.</summary>
    public static Lease? Read(string text)
    {
        try
        {
            return Schema.Lease.Parser.ParseFrom(Convert.FromBase64String(text)).ToDomain();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}
