using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Domain.Enrolment;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// Replaces the cluster's CA. Every host completes a step before any begins the next, so hosts always trust each other.
/// It needs no key and keeps no state, so an interrupted run is repeated from the start, with another new CA.
/// </summary>
internal sealed record RotateAuthorityCommand(EnrolmentService Enrolment)
    : AdminCommand<AuthorityRotated>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    /// <summary>The list of hosts and revocations must be current, which it is not during a recovery.</summary>
    public override async Task<Result<AuthorityRotated>> Handle(CommandContext context) =>
        await context.CatchUp() ?? await Enrolment.RunExclusive(Rotate, CancellationToken.None);

    private async Task<Result<AuthorityRotated>> Rotate(CancellationToken cancel)
    {
        var found = Enrolment.CheckEnrolled() ?? FindHosts();
        if (found.Refused is { } refused)
            return refused;
        var (hosts, catalogue) = (found.Value, Enrolment.Models.Catalogue.Current);
        using var authority = HostCertificates.CreateAuthority(Enrolment.Now);
        using var key = authority.GetECDsaPrivateKey()!;
        var (step, keys) = (
            new RotationStep(authority.ExportCertificatePem()),
            new ConcurrentDictionary<Host, PublicKey>()
        );

        // This host has the new key before the others delete the old one and ask for it.
        var failure = await ForEach(hosts, Trust)
            ?? await ForEach(hosts.FindAll(h => h.IsSelf), Certify)
            ?? Enrolment.AuthorityKey.Install(key.ExportPkcs8PrivateKeyPem(), [])
            ?? await ForEach(hosts.FindAll(h => !h.IsSelf), Certify)
            ?? (await Enrolment.Ask(new RevokeIssuedAccessCommand(Host: null))).Refusal
            ?? await ForEach(hosts, async host => (await Send(host, step with { IsLast = true }, cancel)).Refusal);
        return failure is not null
            ? failure with
            {
                Text = $"the previous CA is still trusted: {failure.Text} Then repeat the command.",
            }
            : new AuthorityRotated(
                [.. hosts.Select(h => h.Name).Order(StringComparer.Ordinal)],
                [
                    .. CredentialRules
                        .GetNewest(catalogue, Enrolment.Now)
                        .Select(c => c.Name)
                        .Order(StringComparer.Ordinal),
                ]
            );

        async Task<Refusal?> Trust(Host host)
        {
            var response = await Send(host, step, cancel);
            var hostKey = response.Refused ?? HostCertificates.ReadRequest(response.Value.Pem);
            if (hostKey.Refused is null)
                keys[host] = hostKey.Value;
            return hostKey.Refusal;
        }

        async Task<Refusal?> Certify(Host host)
        {
            var certificate = HostCertificates.Issue(authority, keys[host], host.Name, Enrolment.Now, host.Ip);
            return (await Send(host, step with { Certificate = certificate }, cancel)).Refusal;
        }
    }

    /// <summary>Returns the hosts that are not revoked. Each must be reachable, or it would be locked out.</summary>
    private Result<List<Host>> FindHosts()
    {
        var (catalogue, cluster) = (Enrolment.Models.Catalogue.Current, Enrolment.Models.Cluster.Current);
        if (Enrolment.Settings.Kubernetes is not null)
        {
            return new Refusal(
                RefusalCodes.RequestInvalid,
                "cannot rotate the CA on Kubernetes, where new nodes read it from a Secret. Uninstall the chart, clear "
                    + "the nodes, and install it again."
            );
        }

        if (!cluster.IsRegistryHere)
        {
            return new Refusal(
                RefusalCodes.RequestInvalid,
                "this host does not run the registry. Use the registry host, which 'ipvlanctl cluster status' shows."
            );
        }

        var hosts = new List<Host>();
        foreach (var (id, host) in catalogue.Hosts)
        {
            if (catalogue.Revoked.Keys.Any(holder => HostNames.Match(holder, host.Name)))
                continue;
            if (cluster.Members.FirstOrDefault(m => m.Host == id && m.Reachable) is not { } member)
            {
                return new Refusal(
                    RefusalCodes.HostUnreachable,
                    $"cannot rotate the CA while host {host.Name} is unreachable. Start it, or revoke or forget it."
                );
            }

            hosts.Add(new(host.Name, member.Address.Split('@')[^1], member.Ip, member.IsSelf));
        }

        return Enrolment.Node.IsExcludedFromVoting ? AuthorityKey.Excluded : hosts;
    }

    private async Task<Result<PeerResponse>> Send(Host host, RotationStep step, CancellationToken cancel)
    {
        var response = host.IsSelf
            ? new AuthorityRotation(Enrolment).Apply(step)
            : await Enrolment.Send(host.Address, new(PeerRequest.Rotate) { Rotation = step }, cancel);
        return response.Refusal switch
        {
            { Code: RefusalCodes.RequestUnknown } old => old with { Text = $"upgrade host {host.Name} first." },
            { } refusal => refusal with { Text = $"host {host.Name}: {refusal.Text}" },
            _ => response,
        };
    }

    /// <returns>One of the failures, or null.</returns>
    private static async Task<Refusal?> ForEach(List<Host> hosts, Func<Host, Task<Refusal?>> work)
    {
        Refusal? failure = null;
        var options = new ParallelOptions { MaxDegreeOfParallelism = EnrolmentService.MaxConcurrentHosts };
        await Parallel.ForEachAsync(hosts, options, async (host, _) =>
        {
            if (await work(host) is { } refusal)
                failure = refusal;
        });
        return failure;
    }

    private sealed record Host(string Name, string Address, Ip? Ip, bool IsSelf);
}
