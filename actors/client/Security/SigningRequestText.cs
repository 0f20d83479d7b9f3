using System.Security.Cryptography;

namespace IpvlanActors.Client.Security;

/// <summary>Converts the text of a certificate request to the form that .NET reads.</summary>
internal static class SigningRequestText
{
    private const string Label = "CERTIFICATE REQUEST";

    /// <summary>
    /// Returns the first request without the text around it, which may include its private key. Accepts the label that
    /// keytool and certreq write (RFC 7468, section 7).
    /// </summary>
    /// <returns>The request in PEM format, or null if the text contains none.</returns>
    public static string? Find(string text)
    {
        for (var rest = text.AsSpan(); PemEncoding.TryFind(rest, out var pem); )
        {
            if (rest[pem.Label] is Label or "NEW " + Label)
                return PemEncoding.WriteString(Label, Convert.FromBase64String(rest[pem.Base64Data].ToString()));
            rest = rest[pem.Location.End..];
        }

        return null;
    }

    /// <returns>The request in PEM format, or null if the bytes are not a DER sequence.</returns>
    public static string? FromDer(byte[] bytes) =>
        bytes is [0x30, 0x81 or 0x82, ..] ? PemEncoding.WriteString(Label, bytes) : null;
}
