using System.Text;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Decodes a file in any of the encodings that YAML 1.2 allows (section 5.2).</summary>
internal static class YamlText
{
    public const int MaxBytes = 4 << 20;

    /// <returns>The text without a byte order mark, or null after adding an error.</returns>
    public static string? Decode(byte[] bytes, List<FileError> errors)
    {
        if (bytes.Length > MaxBytes)
        {
            errors.Add(new(0, $"the file exceeds the limit of {MaxBytes} bytes. Split it into several files."));
            return null;
        }

        var encoding = Detect(bytes);
        var text = encoding.GetString(bytes).TrimStart('\uFEFF');
        var invalid = text.IndexOf('\0', StringComparison.Ordinal);
        if (invalid < 0 && !IsValid(bytes, encoding))
            invalid = Math.Max(0, text.IndexOf('\uFFFD', StringComparison.Ordinal));
        if (invalid < 0)
            return text;
        errors.Add(
            new(
                text.AsSpan(0, invalid).Count('\n') + 1,
                $"the file is not valid {encoding.WebName.ToUpperInvariant()} text. Save it as UTF-8."
            )
        );
        return null;
    }

    /// <summary>Detects the encoding from the byte order mark or the zero bytes of a leading ASCII character.</summary>
    private static Encoding Detect(byte[] bytes) =>
        bytes switch
        {
            [0xFF, 0xFE, 0, 0, ..] or [_, 0, 0, 0, ..] => Encoding.UTF32,
            [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, _, ..] => new UTF32Encoding(bigEndian: true, byteOrderMark: false),
            [0xFF, 0xFE, ..] or [_, 0, ..] => Encoding.Unicode,
            [0xFE, 0xFF, ..] or [0, _, ..] => Encoding.BigEndianUnicode,
            _ => Encoding.UTF8,
        };

    private static bool IsValid(byte[] bytes, Encoding encoding) =>
        encoding.GetBytes(encoding.GetString(bytes)).AsSpan().SequenceEqual(bytes);
}
