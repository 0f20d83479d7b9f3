using System.Buffers.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>The files of the pod's projected volume. They are not cached, because the kubelet rotates them.</summary>
internal sealed class PodCredentials(string folder)
{
    /// <summary>The audience of <see cref="EnrolmentToken"/>, which makes it useless against the API server.</summary>
    public const string Audience = "ipvland";

    public const string Variable = "IPVLAND_KUBERNETES_CREDENTIALS";

    public string AuthorityPath => Path.Combine(folder, "ca.crt");

    public string ApiToken => Read("token");

    public string EnrolmentToken => Read("enrolment-token");

    /// <summary>Returns the pod's credentials without reading the settings, or null outside the chart's pods.</summary>
    public static PodCredentials? FromEnvironment() =>
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } path ? new(path) : null;

    /// <summary>Returns the claims of the pod's own token, which are available while the API server is down.</summary>
    /// <exception cref="IOException">The token is unreadable or names no Node.</exception>
    public PodIdentity ReadIdentity()
    {
        try
        {
            var claims = EnrolmentToken.Split('.') is [_, var payload, _]
                ? JsonNode.Parse(Base64Url.DecodeFromChars(payload))
                : null;
            var node = claims?["kubernetes.io"]?["node"];
            var (account, name, uid) = ((string?)claims?["sub"], (string?)node?["name"], (string?)node?["uid"]);
            if (account is not null && name is not null && uid is not null)
                return new(account, name, uid);
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
        {
            // Reported below.
        }

        throw new IOException(
            $"the service account token in {folder} does not name its Node. Use Kubernetes 1.30 or later."
        );
    }

    private string Read(string name) => File.ReadAllText(Path.Combine(folder, name)).Trim();
}

/// <param name="Account">The service account's user name.</param>
/// <param name="Name">The name of the pod's Node.</param>
/// <param name="Node">The UID of that Node when the token was issued.</param>
internal sealed record PodIdentity(string Account, string Name, string Node)
{
    /// <summary>The pod's namespace, from a user name of the form system:serviceaccount:NAMESPACE:NAME.</summary>
    public string Namespace => Account.Split(':')[2];
}
