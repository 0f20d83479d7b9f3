using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Keeps the CA's private key on the registry host and on one standby host.</summary>
internal sealed class AuthorityKey(EnrolmentContext context)
{
    private const int Copies = 2;

    private EnrolmentStore Store => context.Store;

    /// <summary>Returns the CA with its key. A newly promoted host first copies the key from another host.</summary>
    public async Task<X509Certificate2> Load(CancellationToken cancel)
    {
        if (context.Models.Cluster.Current.IsRegistryHere)
            await Fetch(cancel);
        return Store.HasAuthorityKey
            ? X509Certificate2.CreateFromPemFile(Store.AuthorityPath, Store.AuthorityKeyPath)
            : throw new EnrolmentException(
                RefusalCodes.CaKeyMissing,
                $"{context.Node.HostName} does not have the CA key. Use the registry host, which "
                    + "'ipvlanctl cluster status' shows."
            );
    }

    /// <summary>Copies the key if this host runs the registry, or if the registry host needs a standby.</summary>
    public async Task Fetch(CancellationToken cancel)
    {
        if (Store.HasAuthorityKey)
            return;
        var cluster = context.Models.Cluster.Current;
        if (!cluster.IsRegistryHere)
        {
            await TryCopy(context.RequireRegistry(), cancel);
            return;
        }

        foreach (var member in cluster.Members.Where(m => m is { IsSelf: false, Reachable: true, Host: not null }))
        {
            try
            {
                if (await TryCopy(member.Address.Split('@')[^1], cancel))
                    return;
            }
            catch (EnrolmentException e) when (e.Code != RefusalCodes.JournalFailed)
            {
                context.Log.Debug("failed to copy the CA key: {Cause}", e.Message);
            }
        }

        throw new EnrolmentException(
            RefusalCodes.CaKeyMissing,
            $"the registry host {context.Node.HostName} found no host with the CA key, so hosts cannot join or renew "
                + "their certificates. Start the previous registry host or its standby, or run "
                + $"'ipvlanctl cluster ca restore DIR' on {context.Node.HostName}."
        );
    }

    /// <summary>Returns the key for an authenticated host, or an empty response if that host needs no copy.</summary>
    public PeerResponse Share(string name)
    {
        if (!Store.HasAuthorityKey)
            throw new EnrolmentException(RefusalCodes.CaKeyMissing, $"{context.Node.HostName} has no CA key.");
        var response = new PeerResponse();
        context.Update(() =>
        {
            var (cluster, holders) = (context.Models.Cluster.Current, GetHolders());
            var runsRegistry = cluster.Members.Any(m =>
                m.Address == cluster.Registry
                && m.Host is { } id
                && HostNames.Match(context.Models.Catalogue.Current.HostName(id), name)
            );
            if (!runsRegistry && !(cluster.IsRegistryHere && holders.Count(h => !HostNames.Match(h, name)) < Copies))
                return;
            holders = holders.Any(h => HostNames.Match(h, name)) ? holders : [.. holders, name];
            Store.Save(context.RequireRecord() with { KeyHolders = holders });
            response = new(File.ReadAllText(Store.AuthorityKeyPath), holders);
            context.Log.Info("sending a copy of the CA key to host {Name}", name);
        });
        return response;
    }

    /// <summary>Returns the current hosts that are known to have the key.</summary>
    public IReadOnlyList<string> GetHolders()
    {
        var catalogue = context.Models.Catalogue.Current;
        return
        [
            .. (context.Settings.Enrolment?.KeyHolders ?? [])
                .Distinct()
                .Where(holder => catalogue.Hosts.Values.Any(h => HostNames.Match(holder, h.Name)))
                .Where(holder => !catalogue.Revoked.Keys.Any(revoked => HostNames.Match(holder, revoked))),
        ];
    }

    /// <summary>Stores the key after checking that it belongs to this cluster's CA.</summary>
    public void Install(string pem, IReadOnlyList<string> holders) =>
        context.Update(() =>
        {
            var record = context.RequireRecord();
            try
            {
                X509Certificate2.CreateFromPem(File.ReadAllText(Store.AuthorityPath), pem).Dispose();
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                throw new EnrolmentException(
                    RefusalCodes.RequestInvalid,
                    "the key does not belong to this cluster's CA. Use the files from 'ipvlanctl cluster ca backup'."
                );
            }

            Store.Save(record with { KeyHolders = [.. holders.Union([record.Name])] });
            Store.Write(Store.AuthorityKeyPath, pem);
        });

    private async Task<bool> TryCopy(string host, CancellationToken cancel)
    {
        var response = await context.Send(host, new(PeerRequest.CopyKey), cancel);
        if (response.Pem.Length > 0)
            Install(response.Pem, response.KeyHolders ?? []);
        return response.Pem.Length > 0;
    }
}
