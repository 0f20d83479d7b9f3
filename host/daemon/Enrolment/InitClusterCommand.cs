using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Turns a standalone host into the first host of a cluster with a new CA, and creates a join token.</summary>
/// <param name="Advertise">This host's address or interface, or null to detect it.</param>
internal sealed record InitClusterCommand(EnrolmentService Enrolment, string? Advertise)
    : AdminCommand<TokenCreatedReply>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null; // The handler shortens the value before it uses it.

    public override Task<Result<TokenCreatedReply>> Handle(CommandContext context) =>
        Enrolment.RunExclusive(
            async deadline =>
                EnrolmentChecks.CheckSettings(Enrolment)
                ?? await Init(deadline)
                ?? await new TokenHandler(Enrolment).Create(new()),
            context.Cancellation
        );

    private async Task<Refusal?> Init(CancellationToken deadline)
    {
        switch (Enrolment.Settings)
        {
            case { Enrolment: null, Registry: false }:
                return new(
                    RefusalCodes.ConfigurationInvalid,
                    $"the first host must run the registry. Remove {ClusterKeys.Registry} and restart ipvland."
                );
            case { Enrolment: null, JoinFile: { } file } when File.Exists(file):
                return new(
                    RefusalCodes.ConfigurationInvalid,
                    $"{file} refers to an existing cluster. Create a token on one of its hosts, or remove the file "
                        + "to start a new cluster."
                );
            case { Enrolment: null }:
                return EnrolmentChecks.CheckAlone(Enrolment) ?? await Create(deadline);
            case { Enrolment.IsFounder: false } when !Enrolment.Models.Cluster.Current.IsRegistryHere:
                return new(
                    RefusalCodes.AlreadyMember,
                    "this host has already joined a cluster. Run 'ipvlanctl cluster token create' to add a host, or "
                        + "'ipvlanctl cluster leave' to leave it."
                );
            case not null when Advertise is not null:
                var address = EnrolmentChecks.ChooseAddress(Enrolment, Advertise, null);
                if (address.Refusal is { } refusal)
                    return refusal;
                await new AddressFollower(Enrolment).MoveTo(address.Value);
                await Enrolment.WaitUntil(() => Enrolment.IsRegistered, deadline);
                break;
        }

        return null;
    }

    /// <summary>Must run within <see cref="EnrolmentService.RunExclusive"/>, on a host without peers.</summary>
    public async Task<Refusal?> Create(CancellationToken deadline)
    {
        if (Enrolment.Node.IsExcludedFromVoting)
            return AuthorityKey.Excluded;
        var chosen = EnrolmentChecks.ChooseAddress(Enrolment, Advertise, null);
        if (chosen.Refusal is { } invalid)
            return invalid;
        var (store, name, address) = (Enrolment.Store, Enrolment.Node.HostName, chosen.Value);
        Enrolment.Progress = $"starting the cluster on {address}";

        // A daemon that has just started must first record its cluster ID.
        if (await WaitForRegistry(deadline) is { } notReady)
            return notReady;
        using var authority = HostCertificates.CreateAuthority(Enrolment.Now);
        using var authorityKey = authority.GetECDsaPrivateKey()!;
        using var key = store.LoadOrCreateKey();
        var hasStarted = false;
        try
        {
            await Enrolment.Reconnect($"this host is creating a cluster on {address}.", () =>
            {
                store.Write(store.AuthorityKeyPath, authorityKey.ExportPkcs8PrivateKeyPem());
                store.Write(store.AuthorityPath, authority.ExportCertificatePem());
                store.Write(store.CertificatePath, HostCertificates.Issue(authority, new(key), name, Enrolment.Now));
                store.Save(new(name, address.Address.ToString(), address.Interface, IsFounder: true, [], [name]));
            });
            var refusal = await WaitForRegistry(deadline);
            hasStarted = refusal is null;
            return refusal;
        }
        finally
        {
            if (!hasStarted)
                await Enrolment.Reconnect("this host is returning to standalone operation.", store.Clear);
        }
    }

    private async Task<Refusal?> WaitForRegistry(CancellationToken deadline) =>
        await Enrolment.WaitUntil(() => Enrolment.IsRegistered, deadline)
            ? null
            : new(
                RefusalCodes.NotReady,
                $"the cluster did not start, so this host stays standalone: {Enrolment.ClusterProblem}"
            );
}
