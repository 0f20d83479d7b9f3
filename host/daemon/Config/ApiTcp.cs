using System.Net;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Config;

/// <summary>The ipvland.api.tcp settings for the remote API, which always requires TLS and authentication.</summary>
/// <param name="Certificate">The server certificate, including its private key.</param>
/// <param name="Tokens">Null if token authentication is disabled.</param>
/// <param name="Clients">Null if client certificate authentication is disabled.</param>
public sealed record ApiTcp(
    IPAddress Bind,
    int Port,
    X509Certificate2 Certificate,
    TokenFile? Tokens,
    ClientAuthorities? Clients
)
{
    private const string Key = "ipvland.api.tcp";

    private static readonly string[] DependentKeys = ["certificate", "key", "tokens", "client-ca"];

    /// <summary>All certificates in the certificate file. The intermediates are sent in the handshake.</summary>
    public X509Certificate2Collection Chain { get; init; } = [];

    /// <returns>The settings, or null if the TCP API is not configured.</returns>
    /// <exception cref="ConfigException">The settings would leave the API unprotected or unusable.</exception>
    public static ApiTcp? Read(SettingReader tcp)
    {
        if (!tcp.IsSet("bind"))
        {
            return DependentKeys.FirstOrDefault(tcp.IsSet) is { } dependentKey
                ? throw new ConfigException(
                    $"{Key}.{dependentKey} is set, but {Key}.bind is not. Set bind to enable the TCP API, or remove "
                        + $"{dependentKey}."
                )
                : null;
        }

        var bind = tcp.GetAddress("bind");
        if (!tcp.IsSet("certificate") || !tcp.IsSet("key"))
        {
            throw new ConfigException(
                $"{Key}.bind = {bind} requires {Key}.certificate and {Key}.key, because the TCP API always uses TLS. "
                    + "Create them with 'ipvland certs'."
            );
        }

        if (!tcp.IsSet("tokens") && !tcp.IsSet("client-ca"))
        {
            throw new ConfigException(
                $"{Key}.bind = {bind} requires {Key}.tokens or {Key}.client-ca to authenticate clients. Create a token "
                    + "with 'ipvland token'."
            );
        }

        return new(
            bind,
            tcp.GetPort("port"),
            Load($"{Key}.certificate", () =>
                X509Certificate2.CreateFromPemFile(tcp.GetString("certificate"), tcp.GetString("key"))
            ),
            !tcp.IsSet("tokens") ? null : Load($"{Key}.tokens", () => TokenFile.Open(tcp.GetString("tokens"))),
            !tcp.IsSet("client-ca")
                ? null
                : Load($"{Key}.client-ca", () => ClientAuthorities.Load(tcp.GetString("client-ca")))
        )
        {
            Chain = Load($"{Key}.certificate", () => LoadChain(tcp.GetString("certificate"))),
        };
    }

    private static X509Certificate2Collection LoadChain(string file)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(file);
        return certificates;
    }

    private static T Load<T>(string key, Func<T> load)
    {
        try
        {
            return load();
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or System.Security.Cryptography.CryptographicException
                        or ArgumentException
                        or CredentialsException
            )
        {
            throw new ConfigException($"{key} cannot be loaded: {e.Message}");
        }
    }
}
