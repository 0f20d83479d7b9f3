using IpvlanActors.Runtime.Clustering.Merge;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Merges this enrolled cluster into one with another CA. Its join token admits each host.</summary>
internal sealed record MergeWithTokenCommand(EnrolmentService Enrolment, MergeRequest Request)
    : AdminCommand<MergedReply>(CommandQueue.None)
{
    /// <summary>Longer than the merge waits for the hosts to move.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(70);

    /// <summary>Returns null, because the parsers limit each value.</summary>
    public override Refusal? CheckLimits() => null;

    public override Task<Result<MergedReply>> Handle(CommandContext context) =>
        Enrolment.RunExclusive(Merge, context.Cancellation);

    /// <summary>Omits the token, to keep it out of logs.</summary>
    public override string ToString() => nameof(MergeWithTokenCommand);

    private async Task<Result<MergedReply>> Merge(CancellationToken deadline)
    {
        if (Request.Address is not { } address)
        {
            return new Refusal(
                RefusalCodes.AddressInvalid,
                "a token needs the address of a host in its cluster: 'ipvlanctl cluster merge ADDRESS --token TOKEN'."
            );
        }

        var token = JoinToken.Parse(Request.Token);
        if ((CheckEnrolled() ?? token.Refusal) is { } invalid)
            return invalid;
        if (token.Value.Pin == Enrolment.GetPin())
            return await Repeat(address, deadline);
        var (cluster, result) = (Enrolment.ClusterId, await MergeInto(address, token.Value, deadline));

        // The other cluster may have merged into this one instead, before or during this command.
        var isUnmoved = result.Refused is not null && Enrolment.ClusterId == cluster;
        return isUnmoved && await Greet(address, deadline) is { Refused: null } own && own.Value.Cluster == cluster
            ? new MergedReply([], [], [])
            : result;
    }

    private async Task<Result<MergedReply>> MergeInto(string address, JoinToken token, CancellationToken deadline)
    {
        var prepared = await new MergePreparation(Enrolment).Enrol(address, token.Text, deadline);
        if (prepared.Refused is { } refused)
            return refused;
        var target = new Target(Enrolment, prepared.Value, token, deadline);
        return await Run(new(prepared.Value.Hosts[0], Request.DryRun) { Foreign = target });
    }

    /// <summary>Returns the greeting of a host that has this host's CA.</summary>
    private async Task<Result<Greeting>> Greet(string address, CancellationToken deadline)
    {
        var contact = EnrolmentChecks.ParseContact(address);
        var client = new EnrolmentClient(Enrolment.Node, Enrolment.GetPin());
        return contact.Refused ?? (await client.Greet(contact.Value, deadline)).Map(reply => reply.Greeting);
    }

    private Refusal? CheckEnrolled() =>
        Enrolment.Settings is { Enrolment: null, ManualSetting: null }
            ? new(RefusalCodes.NotEnrolled, "this host is standalone. Use 'ipvlanctl cluster join' with this token.")
            : Enrolment.CheckEnrolled();

    /// <summary>Waits for a merge that has already changed this host's CA.</summary>
    private async Task<Result<MergedReply>> Repeat(string address, CancellationToken deadline)
    {
        var greeted = await Greet(address, deadline);
        if (greeted.Refused is { } refused)
            return refused;
        var greeting = greeted.Value;
        var other = (greeting.Others ?? []).Prepend(greeting.Registry).FirstOrDefault(h => h != Enrolment.Self);
        return await Run(new(other, Request.DryRun));
    }

    /// <summary>Ignores the deadline of the enrolment, because the merge reports its own timeout.</summary>
    private Task<Result<MergedReply>> Run(MergeClusterCommand merge) => Enrolment.Daemon.Node.Ask(merge, Timeout);

    private sealed class Target(
        EnrolmentService enrolment,
        PreparedMerge merge,
        JoinToken token,
        CancellationToken deadline
    ) : IForeignCluster
    {
        /// <summary>Limits the TLS handshakes that the other cluster's registry host handles at once.</summary>
        private const int MaxConcurrent = 16;

        private readonly MergePreparation _preparation = new(enrolment);

        public async Task<SurveyMessage?> Ask(string address, SurveyMessage request)
        {
            var response = await _preparation.Send(
                merge,
                address,
                new(PeerRequest.Survey) { Message = request },
                deadline
            );
            return response.Refused is null ? response.Value.Message : null;
        }

        public async Task<Refusal?> Prepare(ImmutableArray<string> peers)
        {
            if (_preparation.Save(merge) is { } refusal)
                return refusal;
            var request = new PeerRequest(PeerRequest.PrepareMerge, Secret: token.Text, Address: merge.Hosts[0]);
            foreach (var batch in peers.Chunk(MaxConcurrent))
            {
                var responses = await Task.WhenAll(batch.Select(peer => enrolment.Send(peer, request, deadline)));
                if (responses.Select(r => r.Refusal).FirstOrDefault(r => r is not null) is { } failure)
                    return failure;
            }

            return null;
        }

        public void Enter()
        {
            enrolment.Node.CrashPoint("cluster-merge.journaled");
            if (enrolment.Update(() => enrolment.Store.ApplyMerge(merge, enrolment.Node.CrashPoint)) is { } failure)
                enrolment.Log.Error("failed to change to the other cluster's CA: {Cause}", failure.Text);
        }
    }
}
