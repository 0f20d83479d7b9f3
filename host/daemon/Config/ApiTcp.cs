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
    /// <summary>All certificates in the certificate file. The intermediates are sent in the handshake.</summary>
    public X509Certificate2Collection Chain { get; init; } = [];

    /// <returns>The settings, or null if the TCP API is not configured.</returns>
    /// <exception cref="ConfigException">The settings would leave the API unprotected or unusable.</exception>
    public static ApiTcp? Read(SettingValues config)
    {
        if (config.Get(ApiKeys.TcpBind) is not { } bind)
        {
            Setting[] dependents = [ApiKeys.Certificate, ApiKeys.Key, ApiKeys.Tokens, ApiKeys.ClientCa];
            return dependents.FirstOrDefault(config.IsSet) is { } dependent
                ? throw new ConfigException(
                    $"{dependent} is set, but {ApiKeys.TcpBind} is not. Set bind to enable the TCP API, or remove "
                        + $"{dependent.Key}.",
                    dependent,
                    ApiKeys.TcpBind
                )
                : null;
        }

        if (!config.IsSet(ApiKeys.Certificate) || !config.IsSet(ApiKeys.Key))
        {
            throw new ConfigException(
                $"{ApiKeys.TcpBind} = {bind} requires {ApiKeys.Certificate} and {ApiKeys.Key}, because the TCP API "
                    + "always uses TLS. Create them with 'ipvland certs'.",
                ApiKeys.TcpBind,
                ApiKeys.Certificate,
                ApiKeys.Key
            );
        }

        if (!config.IsSet(ApiKeys.Tokens) && !config.IsSet(ApiKeys.ClientCa))
        {
            throw new ConfigException(
                $"{ApiKeys.TcpBind} = {bind} requires {ApiKeys.Tokens} or {ApiKeys.ClientCa} to authenticate clients. "
                    + "Create a token with 'ipvland token'.",
                ApiKeys.TcpBind,
                ApiKeys.Tokens,
                ApiKeys.ClientCa
            );
        }

        var key = config.Get(ApiKeys.Key);
        var chain = Load(config, ApiKeys.Certificate, LoadChain);
        return new(
            bind,
            config.Get(ApiKeys.TcpPort),
            Load(config, ApiKeys.Certificate, file => CredentialFile.ReadCertificate(file, key)),
            config.IsSet(ApiKeys.Tokens) ? Load(config, ApiKeys.Tokens, TokenFile.Open) : null,
            config.IsSet(ApiKeys.ClientCa) ? Load(config, ApiKeys.ClientCa, ClientAuthorities.Load) : null
        )
        {
            Chain = chain,
        };
    }

    private static X509Certificate2Collection LoadChain(string file)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(CredentialFile.ReadAllText(file));
        if (certificates.Count > 0)
            KeyTypes.Check(certificates[0], file);
        return certificates;
    }

    private static T Load<T>(SettingValues config, Setting<string> file, Func<string, T> load)
    {
        try
        {
            return load(config.Get(file));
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
            throw new ConfigException($"{file} cannot be loaded: {e.Message}", file);
        }
    }
}
