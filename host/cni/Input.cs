namespace IpvlanActors.Cni;

/// <summary>Reads external input with a size limit.</summary>
internal static class Input
{
    /// <summary>Large enough for a GC request that lists 20,000 attachments.</summary>
    private const int MostMebibytes = 4;

    private const int Part = 16 * 1024;

    /// <param name="what">Describes the input in the error message.</param>
    /// <exception cref="CniException">The input is too large. The rest is left unread.</exception>
    public static byte[] Read(Stream stream, string what)
    {
        using var all = new MemoryStream();
        var part = new byte[Part];
        while (stream.Read(part) is var read and > 0)
        {
            all.Write(part, 0, read);
            if (all.Length > MostMebibytes << 20)
            {
                throw new CniException(
                    CniCode.InvalidConfiguration,
                    $"{what} exceeds the size limit of {MostMebibytes} MiB. Check it for unintended content"
                );
            }
        }

        return all.ToArray();
    }
}
