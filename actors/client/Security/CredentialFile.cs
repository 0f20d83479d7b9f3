using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Client.Security;

/// <summary>
/// Reads profiles, certificates, keys, tokens and configuration files, which are small and may come from Windows.
/// </summary>
internal static class CredentialFile
{
    public const int MaxBytes = 1 << 20;

    public const string TooLarge = "it is larger than 1 MiB. Check that this is the right file";

    /// <returns>The bytes, or null if there are more than <see cref="MaxBytes"/>.</returns>
    public static byte[]? Read(Stream stream)
    {
        using var content = new MemoryStream();
        var buffer = new byte[8192];
        for (int count; content.Length <= MaxBytes && (count = stream.Read(buffer)) > 0; )
            content.Write(buffer, 0, count);
        return content.Length <= MaxBytes ? content.ToArray() : null;
    }

    /// <returns>The file's text, or null if it has more than <see cref="MaxBytes"/>.</returns>
    public static string? ReadText(string path)
    {
        using var stream = File.OpenRead(path);
        return Read(stream) is { } bytes ? Decode(bytes) : null;
    }

    /// <exception cref="IOException">The file is unreadable, or has more than <see cref="MaxBytes"/>.</exception>
    public static byte[] ReadAllBytes(string path)
    {
        using var stream = File.OpenRead(path);
        return Read(stream)
            ?? throw new IOException($"{path} is larger than 1 MiB. Check that this is the right file.");
    }

    /// <inheritdoc cref="ReadAllBytes"/>
    public static string ReadAllText(string path) => Decode(ReadAllBytes(path));

    /// <summary>Reads a PEM certificate together with its private key.</summary>
    public static X509Certificate2 ReadCertificate(string path, string keyPath) =>
        X509Certificate2.CreateFromPem(ReadAllText(path), ReadAllText(keyPath));

    /// <summary>Decodes UTF-8, or the encoding that a byte order mark specifies.</summary>
    public static string Decode(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }
}
