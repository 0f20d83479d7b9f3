namespace IpvlanActors.Cni;

/// <summary>Reads external input with a size limit.</summary>
internal static class BoundedInputReader
{
    /// <summary>Large enough for a GC request that lists 20,000 attachments.</summary>
    public const int MaxMebibytes = 4;

    private const int BufferSize = 16 * 1024;

    /// <param name="description">Describes the input in the error message.</param>
    /// <exception cref="CniException">The input is too large. The rest is left unread.</exception>
    public static byte[] Read(Stream stream, string description)
    {
        using var content = new MemoryStream();
        var buffer = new byte[BufferSize];
        while (stream.Read(buffer) is var read and > 0)
        {
            content.Write(buffer, 0, read);
            if (content.Length > MaxMebibytes << 20)
            {
                throw new CniException(
                    CniCode.InvalidConfiguration,
                    $"{description} exceeds the size limit of {MaxMebibytes} MiB. Check it for unintended content"
                );
            }
        }

        return content.ToArray();
    }
}
