namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// Takes this host out of its cluster. An enrolled host becomes standalone, and a manually configured one rejoins at
/// its next start. The reply is whether the node restarts with an empty journal.
/// </summary>
/// <param name="Force">Leaves even if the registry cannot record it.</param>
internal sealed record LeaveCommand(EnrolmentService Enrolment, bool Force) : AdminCommand<bool>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<bool>> Handle(CommandContext context) =>
        Enrolment.Settings.Enrolment is null && !Force
            ? (await Enrolment.Ask(new LeaveClusterCommand())).Map(_ => false)
            : await Enrolment.RunExclusive(BecomeStandalone, context.Cancellation);

    private async Task<Result<bool>> BecomeStandalone(CancellationToken deadline)
    {
        if (Enrolment.Settings is { Kubernetes: not null, ManualSetting: null })
        {
            return new Refusal(
                RefusalCodes.ConfigurationInvalid,
                "a Kubernetes node would rejoin immediately. Drain and stop it, then run "
                    + $"'kubectl delete node {Enrolment.Node.HostName}'."
            );
        }

        if (Enrolment.Settings is { Identity.Unenrolled: not null, ManualSetting: null } settings)
        {
            Enrolment.Daemon.Reload!.UpdateEnrolment(() =>
                (settings.Identity with { Unenrolled = null }).Save(settings.Data)
            );
            if (settings.Enrolment is null)
            {
                await Enrolment.Reconnect("this host stays standalone.", static () => { });
                await Enrolment.WaitUntil(() => Enrolment.IsRegistered, deadline);
                return false;
            }
        }

        if (
            (Force && Enrolment.OtherHosts.Any() ? Enrolment.CheckNotManual() : Enrolment.CheckEnrolled()) is
            { } refusal
        )
        {
            return refusal;
        }

        if (Enrolment.Settings.JoinFile is { } file && File.Exists(file))
        {
            return new Refusal(
                RefusalCodes.ConfigurationInvalid,
                $"this host would rejoin with the token in {file}. Remove the file, or stop ipvland and run "
                    + $"'ipvlanctl cluster forget {Enrolment.Node.HostName}' on another host."
            );
        }

        var hosts = Enrolment.Models.Catalogue.Current.Hosts;
        if (
            hosts.Count == 1
            && hosts.ContainsKey(Enrolment.Node.Host)
            && (Enrolment.Models.Cluster.Current.IsRegistryHere || !Enrolment.OtherHosts.Any())
        )
        {
            return await Dissolve(deadline) is { } failure ? failure : false;
        }

        if (!Force && Enrolment.Registry is null)
        {
            return new Refusal(
                RefusalCodes.RegistryUnreachable,
                "cannot leave while the registry is unreachable. Retry later, or run 'ipvlanctl cluster leave "
                    + $"--force' here and 'ipvlanctl cluster forget {Enrolment.Node.HostName}' in the cluster."
            );
        }

        var removal = await Enrolment.Ask(new LeaveClusterCommand());
        var isUnused =
            removal.Refusal?.Code != RefusalCodes.NetworkInUse && Enrolment.Node.View.Current.Endpoints.IsEmpty;
        if (removal.Refused is { } refused && !(Force && isUnused))
            return refused;
        var record = Enrolment.Settings.Enrolment
            ?? new(Enrolment.Node.HostName, $"{Enrolment.Settings.Bind}", "", IsFounder: false, [], []);
        Enrolment.Store.Save(record with { HasLeft = true });
        if (removal.Refused is null)
            await Enrolment.WaitUntil(() => Enrolment.Models.Cluster.Current.Members.IsEmpty, deadline);
        Enrolment.MarkLeft();
        return true;
    }

    /// <summary>Ends a cluster that has no other host. Its networks and containers stay.</summary>
    private async Task<Refused?> Dissolve(CancellationToken deadline)
    {
        if (Enrolment.Models.Cluster.Current.IsRegistryHere)
        {
            var tokens = new TokenHandler(Enrolment);
            var valid = await tokens.List();
            if (valid.Refused is not null)
                return valid.Refused;
            foreach (var token in valid.Value)
            {
                if (await tokens.Revoke(token.Id) is { Refused: { } refused })
                    return refused;
            }
        }

        await Enrolment.Reconnect("this host is returning to standalone operation.", Enrolment.Store.Clear);
        await Enrolment.WaitUntil(() => Enrolment.IsRegistered, deadline);
        return null;
    }
}
