using IpvlanActors.Client.Security;

namespace IpvlanActors.Ctl.Node;

/// <summary>
/// Connects to the first host of a profile that serves the API. It then keeps that host, because endpoints, status and
/// event positions differ between hosts.
/// </summary>
/// <param name="contact">The host to use instead of the profile's contacts, or null.</param>
/// <param name="writeNote">Reports that a contact was skipped.</param>
internal sealed class ProfileConnector(string path, string? contact, Action<string> writeNote) : IRemoteConnector
{
    private string? _chosen = contact;

    /// <exception cref="CredentialsException">The profile is unusable.</exception>
    /// <exception cref="ContactException">No contact serves this caller.</exception>
    public async Task<Stream> Connect(CancellationToken cancel)
    {
        var profile = ClientProfile.Load(path);
        List<(string, string)> problems = [];
        foreach (var candidate in _chosen is null ? profile.Contacts : [_chosen])
        {
            try
            {
                var stream = await Dial(candidate, profile.Credentials, cancel);
                _chosen = candidate;
                if (problems.Count > 0)
                    writeNote($"using {candidate}. {ContactDialer.Summarize(problems)}");
                return stream;
            }
            catch (ContactException e)
            {
                problems.Add((candidate, e.Message));
            }
        }

        throw new ContactException($"no contact is available. {ContactDialer.Summarize(problems)}");
    }

    public string DescribeFailure(Exception? cause) =>
        cause is ContactException or CredentialsException
            ? cause.Message
            : ConnectionErrorFormatter.Format(_chosen ?? $"profile {path}", cause as TimeoutException);

    private static async Task<Stream> Dial(string host, MeshCredentials credentials, CancellationToken cancel)
    {
        var (stream, admission) = await ContactDialer.Dial(host, credentials, cancel);
        if (admission == Admission.ServesHttp)
            return stream;
        await stream.DisposeAsync();
        throw new ContactException(
            "the host does not serve ipvlanctl to this certificate. That requires a cluster from 'ipvlanctl "
                + "cluster init', and a profile from 'ipvlanctl access issue'."
        );
    }
}
