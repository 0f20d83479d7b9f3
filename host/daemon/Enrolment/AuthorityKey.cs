using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// Keeps the CA's private key on the registry host and on every voter. A cluster with fewer than two voters also keeps
/// it on one standby host. A host that is excluded from voting neither requests nor stores it.
/// </summary>
internal sealed class AuthorityKey(EnrolmentService enrolment)
{
    private const int Copies = 2;

    /// <summary>The error for an excluded host that would need the key.</summary>
    public static Refusal Excluded { get; } =
        new(
            RefusalCodes.ConfigurationInvalid,
            "this host must not have the CA key, because ipvland.registry.may-vote is false. Use a host that may vote, "
                + "or remove the setting and restart ipvland."
        );

    private EnrolmentStore Store => enrolment.Store;

    private ImmutableArray<HostId> Voters => enrolment.Node.View.Current.Host.Voters;

    /// <summary>Whether this host runs the registry or may be elected to.</summary>
    public bool IsNeededHere => enrolment.Models.Cluster.Current.IsRegistryHere || Voters.Contains(enrolment.Node.Host);

    /// <summary>Returns the CA with its key. A newly promoted host first copies the key from another host.</summary>
    public async Task<Result<X509Certificate2>> Load(CancellationToken cancel)
    {
        if (IsNeededHere && await Fetch(cancel) is { } refusal)
            return refusal;
        return Store.HasAuthorityKey
            ? X509Certificate2.CreateFromPemFile(Store.AuthorityPath, Store.AuthorityKeyPath)
            : new Refusal(
                RefusalCodes.CaKeyMissing,
                $"{enrolment.Node.HostName} does not have the CA key. Use the registry host, which "
                    + "'ipvlanctl cluster status' shows."
            );
    }

    public async Task<Result<AuthorityBackup>> Export(CancellationToken cancel)
    {
        var loaded = enrolment.CheckEnrolled() ?? await Load(cancel);
        if (loaded.Refused is { } refused)
            return refused;
        using var authority = loaded.Value;
        using var key = authority.GetECDsaPrivateKey()!;
        enrolment.Log.Info("exporting the CA key for {Caller}", Principal.Current.Name);
        return new AuthorityBackup(authority.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Copies the key if this host needs it, or if the registry host needs a standby.</summary>
    /// <returns>Null on success.</returns>
    public async Task<Refusal?> Fetch(CancellationToken cancel)
    {
        if (Store.HasAuthorityKey)
            return null;
        if (enrolment.Node.IsExcludedFromVoting)
            return enrolment.Models.Cluster.Current.IsRegistryHere ? Excluded : null;
        if (!IsNeededHere)
        {
            if (Voters.Length > 1)
                return null;
            return enrolment.Registry is { } registry
                ? await Copy(registry, cancel)
                : EnrolmentService.RegistryUnreachable;
        }

        foreach (var host in enrolment.ReachableHosts.OrderByDescending(h => h == enrolment.Registry))
        {
            var failure = await Copy(host, cancel);
            if (Store.HasAuthorityKey || failure?.Code == RefusalCodes.JournalFailed)
                return failure;
            if (failure is not null)
                enrolment.Log.Debug("failed to copy the CA key: {Cause}", failure.Text);
        }

        return new Refusal(
            RefusalCodes.CaKeyMissing,
            $"{enrolment.Node.HostName} found no host with the CA key, which the registry needs to admit hosts and "
                + "renew certificates. Start a host that has the key, or run 'ipvlanctl cluster ca restore DIR' on "
                + $"{enrolment.Node.HostName}."
        );
    }

    /// <summary>
    /// Asks the voters that are not known to have the key, so that all of them list the same holders. A voter that
    /// lacks it reports that itself.
    /// </summary>
    public async Task FindOtherHolders(CancellationToken cancel)
    {
        if (enrolment.Node.IsExcludedFromVoting)
            return; // The reply contains the key.
        var (catalogue, known) = (enrolment.Models.Catalogue.Current, GetHolders());
        var unknown = enrolment
            .Models.Cluster.Current.Members.Where(m => m is { IsSelf: false, Reachable: true })
            .Where(m => m.Host is { } id && Voters.Contains(id))
            .Select(m => (Name: catalogue.HostName(m.Host!.Value), Address: m.Address.Split('@')[^1]))
            .Where(voter => !known.Any(holder => HostNames.Match(holder, voter.Name)));
        foreach (var (name, address) in unknown)
        {
            var response = await enrolment.Send(address, new(PeerRequest.CopyKey), cancel);
            if (response is { Refused: null, Value.Pem.Length: > 0 })
            {
                enrolment.Update(() =>
                    Store.Save(enrolment.Record with { KeyHolders = [.. GetHolders().Union([name])] })
                );
            }
        }
    }

    /// <summary>Returns the key for an authenticated host, or an empty response if that host needs no copy.</summary>
    public Result<PeerResponse> Share(string name)
    {
        if (!Store.HasAuthorityKey)
            return new Refusal(RefusalCodes.CaKeyMissing, $"{enrolment.Node.HostName} has no CA key.");
        var response = new PeerResponse();
        var refusal = enrolment.Update(() =>
        {
            var (cluster, holders) = (enrolment.Models.Cluster.Current, GetHolders());
            var needsKey = Voters
                .Concat(cluster.Members.Where(m => m.Address == cluster.Registry).Select(m => m.Host ?? default))
                .Any(id => HostNames.Match(enrolment.Models.Catalogue.Current.HostName(id), name));
            var needsStandby =
                cluster.IsRegistryHere && Voters.Length <= 1 && holders.Count(h => !HostNames.Match(h, name)) < Copies;
            if (!needsKey && !needsStandby)
                return;
            holders = holders.Any(h => HostNames.Match(h, name)) ? holders : [.. holders, name];
            Store.Save(enrolment.Record with { KeyHolders = holders });
            response = new(File.ReadAllText(Store.AuthorityKeyPath), holders);
            enrolment.Log.Info("sending a copy of the CA key to host {Name}", name);
        });
        return refusal is null ? response : refusal;
    }

    /// <summary>
    /// Returns whether a host, even a revoked one, has had the key. Only the host that sent it is sure to know that.
    /// </summary>
    public async Task<bool> WasSentTo(string name)
    {
        var wasSent = Lists(enrolment.Record.KeyHolders);
        var options = new ParallelOptions { MaxDegreeOfParallelism = EnrolmentService.MaxConcurrentHosts };
        await Parallel.ForEachAsync(enrolment.ReachableHosts.TakeWhile(_ => !wasSent), options, async (host, cancel) =>
        {
            var response = await enrolment.Send(host, new(PeerRequest.ListKeyHolders), cancel);
            if (response.Refused is null && Lists(response.Value.KeyHolders))
                wasSent = true;
        });
        return wasSent;

        bool Lists(IReadOnlyList<string>? holders) => holders?.Any(holder => HostNames.Match(holder, name)) == true;
    }

    /// <summary>Returns the current hosts that are known to have the key.</summary>
    public IReadOnlyList<string> GetHolders()
    {
        var catalogue = enrolment.Models.Catalogue.Current;
        return
        [
            .. (enrolment.Settings.Enrolment?.KeyHolders ?? [])
                .Distinct()
                .Where(holder => catalogue.Hosts.Values.Any(h => HostNames.Match(holder, h.Name)))
                .Where(holder => !catalogue.Revoked.Keys.Any(revoked => HostNames.Match(holder, revoked)))
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Stores the key after checking that it belongs to this cluster's CA.</summary>
    /// <returns>Null on success.</returns>
    public Refusal? Install(string pem, IReadOnlyList<string> holders)
    {
        if (enrolment.Node.IsExcludedFromVoting)
            return Excluded;
        try
        {
            return enrolment.Update(() =>
            {
                X509Certificate2.CreateFromPem(File.ReadAllText(Store.AuthorityPath), pem).Dispose();
                Store.Save(enrolment.Record with { KeyHolders = [.. holders.Union([enrolment.Record.Name])] });
                Store.Write(Store.AuthorityKeyPath, pem);
            });
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return new(
                RefusalCodes.RequestInvalid,
                "the key does not belong to this cluster's CA. Use the files from 'ipvlanctl cluster ca backup'."
            );
        }
    }

    /// <summary>Asks a host for the key, and stores it if the host sends it.</summary>
    private async Task<Refusal?> Copy(string host, CancellationToken cancel)
    {
        var response = await enrolment.Send(host, new(PeerRequest.CopyKey), cancel);
        return response is { Refused: null, Value: { Pem.Length: > 0 } copy }
            ? Install(copy.Pem, copy.KeyHolders ?? [])
            : response.Refusal;
    }
}
