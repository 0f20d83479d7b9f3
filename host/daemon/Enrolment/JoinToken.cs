using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using IpvlanActors.Domain.Enrolment;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>A join token: the hash of the cluster's CA certificate, and a secret that authenticates the host.</summary>
internal sealed record JoinToken(string Pin, string Secret)
{
    private const string Prefix = "ipvl1";
    private const int PinLength = SHA256.HashSizeInBytes * 2;
    private const int SecretLength = 32;

    public string Text => $"{Prefix}-{Pin}-{Secret}";

    public string Hash => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Text)));

    public string Id => EnrolmentState.GetTokenId(Hash);

    public static JoinToken Create(X509Certificate2 authority) =>
        new(GetPin(authority), RandomNumberGenerator.GetHexString(SecretLength, lowercase: true));

    public static string GetPin(X509Certificate2 authority) =>
        Convert.ToHexStringLower(authority.GetCertHash(HashAlgorithmName.SHA256));

    public static Result<JoinToken> Parse(string? text) =>
        text?.Trim().Split('-') is [Prefix, { Length: PinLength } pin, { Length: SecretLength } secret]
        && (pin + secret).All(char.IsAsciiHexDigitLower)
            ? new JoinToken(pin, secret)
            : new Refusal(
                RefusalCodes.TokenInvalid,
                $"the join token is {(text is null ? "missing" : "malformed or truncated")}. Run "
                    + "'ipvlanctl cluster token create' on a cluster host, and copy the command that it prints."
            );

    /// <summary>Returns the ID, to keep the secret out of logs.</summary>
    public override string ToString() => Id;
}
