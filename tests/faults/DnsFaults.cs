using System.Buffers.Binary;
using IpvlanActors.Daemon.Machine;

namespace IpvlanActors.Daemon.Features.Dns;

// A deliberate bug: a name keeps the address of a container that has left. See FaultInjection.cs.
internal sealed partial class DnsServer
{
    private const int IdSize = 2;
    private const int AnswerCountOffset = 6;
    private const int HeaderSize = 12;

    /// <summary>The response with the most answers to each query, which the server's lock protects.</summary>
    private static readonly Dictionary<string, byte[]> FullestResponses = [];

    static partial void InjectFaults(ReadOnlySpan<byte> query, Span<byte> response, ref int length)
    {
        if (!NodeParts.Has("stale-names") || length < HeaderSize)
            return;
        var key = Convert.ToHexString(query[IdSize..]);
        if (FullestResponses.TryGetValue(key, out var earlier) && CountAnswers(earlier) > CountAnswers(response))
        {
            earlier.AsSpan(IdSize).CopyTo(response[IdSize..]);
            length = earlier.Length;
        }
        else
        {
            FullestResponses[key] = response[..length].ToArray();
        }
    }

    private static int CountAnswers(ReadOnlySpan<byte> response) =>
        BinaryPrimitives.ReadUInt16BigEndian(response[AnswerCountOffset..]);
}
