using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Daemon.Config;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Turns a standalone host into the first host of a cluster with a new CA.</summary>
internal sealed class InitHandler(EnrolmentContext context)
{
    public async Task Handle(string? advertise, CancellationToken deadline)
    {
        EnrolmentChecks.CheckSettings(context);
        switch (context.Settings)
        {
            case { Enrolment: null, Registry: false }:
                throw new EnrolmentException(
                    RefusalCodes.ConfigurationInvalid,
                    $"the first host must run the registry. Remove {ClusterKeys.Registry} and restart ipvland."
                );
            case { Enrolment: null, JoinFile: { } file } when File.Exists(file):
                throw new EnrolmentException(
                    RefusalCodes.ConfigurationInvalid,
                    $"{file} refers to an existing cluster. Create a token on one of its hosts, or remove the file "
                        + "to start a new cluster."
                );
            case { Enrolment: null }:
                await Create(advertise, deadline);
                break;
            case { Enrolment.IsFounder: false } when !context.Models.Cluster.Current.IsRegistryHere:
                throw new EnrolmentException(
                    RefusalCodes.AlreadyMember,
                    "this host has already joined a cluster. Run 'ipvlanctl cluster token create' to add a host, or "
                        + "'ipvlanctl cluster leave' to leave it."
                );
            case not null when advertise is not null:
                await new AddressFollower(context).MoveTo(EnrolmentChecks.ChooseAddress(context, advertise, null));
                await EnrolmentContext.WaitUntil(() => context.IsRegistered, deadline);
                break;
        }
    }

    private async Task Create(string? advertise, CancellationToken deadline)
    {
        EnrolmentChecks.CheckAlone(context);
        var (store, name) = (context.Store, context.Node.HostName);
        var address = EnrolmentChecks.ChooseAddress(context, advertise, null);
        context.Progress = $"starting the cluster on {address}";

        // A daemon that has just started must first record its cluster ID.
        await WaitForRegistry(deadline);
        using var authority = HostCertificates.CreateAuthority(context.Now);
        using var authorityKey = authority.GetECDsaPrivateKey()!;
        using var key = store.LoadOrCreateKey();
        try
        {
            await context.Reconnect($"this host is creating a cluster on {address}.", () =>
            {
                store.Write(store.AuthorityKeyPath, authorityKey.ExportPkcs8PrivateKeyPem());
                store.Write(store.AuthorityPath, authority.ExportCertificatePem());
                store.Write(store.CertificatePath, HostCertificates.Issue(authority, new(key), name, context.Now));
                store.Save(new(name, address.Address.ToString(), address.Interface, IsFounder: true, [], [name]));
            });
            await WaitForRegistry(deadline);
        }
        catch
        {
            await context.Reconnect("this host is returning to standalone operation.", store.Clear);
            throw;
        }
    }

    private async Task WaitForRegistry(CancellationToken deadline)
    {
        if (!await EnrolmentContext.WaitUntil(() => context.IsRegistered, deadline))
        {
            throw new EnrolmentException(
                RefusalCodes.NotReady,
                $"the cluster did not start, so this host stays standalone: {context.ClusterProblem}"
            );
        }
    }
}
