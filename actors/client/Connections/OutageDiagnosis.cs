using System.Collections.Concurrent;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Connections;

/// <summary>Checks the contacts repeatedly while no host replies, because Akka.Remote does not report why.</summary>
/// <param name="tls">The client's credentials, or null if it has none or only Akka knows them.</param>
/// <param name="onRejected">Receives the reason why a host rejects a revoked or expired certificate.</param>
internal sealed class OutageDiagnosis(
    IReadOnlyList<string> contacts,
    bool usesTls,
    TlsSetup? tls,
    Action<string> onRejected
)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, string> _findings = new(StringComparer.Ordinal);

    public string Summary =>
        "No contact is available. "
        + ContactDialer.Summarize(contacts.Select(c => (c, _findings.GetValueOrDefault(c, "no response so far."))));

    /// <summary>Runs until it is cancelled.</summary>
    public Task Run(CancellationToken cancel) => Task.WhenAll(contacts.Select(c => Watch(c, cancel)));

    private async Task Watch(string contact, CancellationToken cancel)
    {
        while (true)
        {
            try
            {
                _findings[contact] = await Check(contact, cancel).ConfigureAwait(false);
            }
            catch (ContactException e)
            {
                _findings[contact] = e.Message;
                if (e.IsFinal)
                    onRejected(e.Message);
            }

            await Task.Delay(Interval, cancel).ConfigureAwait(false);
        }
    }

    private async Task<string> Check(string contact, CancellationToken cancel)
    {
        if (tls is null)
        {
            using var tcp = await ContactDialer.Connect(contact, cancel).ConfigureAwait(false);
            return usesTls
                ? "accepts TCP connections but does not reply. Its log shows whether it rejects the certificate."
                : "accepts TCP connections but does not reply to this client, which has no credentials. If the host "
                    + $"uses TLS, set {nameof(IpvlanClientOptions.Profile)} to a file from 'ipvlanctl access issue "
                    + "NAME'. Otherwise set ipvland.client.enabled = true there.";
        }

        var (stream, _) = await ContactDialer.Dial(contact, tls.Credentials, cancel).ConfigureAwait(false);
        await stream.DisposeAsync().ConfigureAwait(false);
        return "accepts the certificate but has not replied. Run 'ipvlanctl status' there, and check that this is the "
            + "address in 'ipvlanctl cluster status'.";
    }
}
