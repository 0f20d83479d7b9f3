using System.Text;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Decodes a file as UTF-8, or in the encoding that its byte order mark specifies.</summary>
internal static class YamlText
{
    public const int MaxBytes = 4 << 20;

    private static readonly UTF8Encoding StrictUtf8 = new(
        encoderShouldEmitUTF8Identifier: true,
        throwOnInvalidBytes: true
    );

    /// <returns>The text without a byte order mark, or null after adding an error.</returns>
    public static string? Decode(byte[] bytes, List<FileError> errors)
    {
        if (bytes.Length > MaxBytes)
        {
            errors.Add(new(0, $"the file exceeds the limit of {MaxBytes} bytes. Split it into several files."));
            return null;
        }

        try
        {
            using var reader = new StreamReader(new MemoryStream(bytes), StrictUtf8);
            var text = reader.ReadToEnd();
            if (!text.Contains('\0', StringComparison.Ordinal)) // NUL is valid in UTF-8, but not in YAML.
                return text;
        }
        catch (DecoderFallbackException) { }

        errors.Add(new(0, "the file is not valid UTF-8 text. Save it as UTF-8."));
        return null;
    }
}
