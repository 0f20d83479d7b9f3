using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Win32.SafeHandles;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Reads an endpoint from dockerd's network database, <c>local-kv.db</c>. dockerd stores the endpoint with its
/// container's name after CreateEndpoint and before Join, also while it starts and serves no API.
/// </summary>
/// <remarks>
/// The file is a bbolt database, in which a key is followed directly by its value: here a counter and a JSON object.
/// Endpoint IDs are random, so a search for the key finds only this endpoint and needs no knowledge of the tree.
/// </remarks>
internal static class DockerEndpointStore
{
    /// <summary>Enough for thousands of endpoints. A larger file is read only up to this size.</summary>
    private const int MaxBytes = 16 << 20;

    /// <summary>A concurrent transaction can move the record into a part of the file that has been read.</summary>
    private const int Attempts = 3;

    private const int CounterBytes = 8;
    private const int ReadOnlyCloseOnExec = 0x80000;

    /// <summary>Returns the endpoint with this Docker ID, or null if the file has no readable record of it.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static StoredEndpoint? Find(string path, string id)
    {
        // .NET would take a shared flock, which conflicts with dockerd's exclusive one.
        var descriptor = Open(path, ReadOnlyCloseOnExec);
        if (descriptor < 0)
            throw new IOException($"failed to open {path}: {Marshal.GetLastPInvokeErrorMessage()}");
        using var file = new SafeFileHandle(descriptor, ownsHandle: true);
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            var content = new byte[Math.Min(RandomAccess.GetLength(file), MaxBytes)];
            if (Search(content.AsSpan(0, RandomAccess.Read(file, content, 0)), id) is { } endpoint)
                return endpoint;
        }

        return null;
    }

    private static StoredEndpoint? Search(ReadOnlySpan<byte> rest, string id)
    {
        var key = Encoding.UTF8.GetBytes($"/{id}/");
        while (rest.IndexOf(key) is >= 0 and var start)
        {
            rest = rest[(start + key.Length)..];
            try
            {
                var reader = new Utf8JsonReader(rest[Math.Min(CounterBytes, rest.Length)..]);
                if (JsonSerializer.Deserialize(ref reader, StoredJson.Default.StoredEndpoint) is { } e && e.Id == id)
                    return e;
            }
            catch (JsonException)
            {
                // The tree's inner pages repeat keys without their values, and a free page may be partly overwritten.
            }
        }

        return null;
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);
}

/// <summary>The parts of an endpoint's record that are the same in Docker 20.10 to 29.</summary>
/// <param name="Name">The name of its container.</param>
internal sealed record StoredEndpoint(
    [property: JsonPropertyName("id")] string? Id,
    [property: JsonPropertyName("name")] string? Name,
    [property: JsonPropertyName("ep_iface")] StoredInterface? Interface
);

/// <param name="Mac">The address that dockerd sets on the link, or null if it leaves the link's own.</param>
internal sealed record StoredInterface([property: JsonPropertyName("mac")] string? Mac);
