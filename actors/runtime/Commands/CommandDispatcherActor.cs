using System.Diagnostics;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Networks.Lan;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Receives the commands of all APIs (HTTP, Docker, CNI and the client package) and passes each to its handler.
/// Commands run in parallel, and each is measured and traced.
/// </summary>
internal sealed class CommandDispatcherActor : UntypedActor
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _watch;
    private readonly CommandAdmission _admission = new();
    private readonly CommandAuthorizer _authorizer;
    private readonly IdempotentCommands _idempotent;
    private readonly CreateNetworkHandler _createNetwork;
    private readonly UpdateNetworkHandler _updateNetwork;
    private readonly NetworkHostsHandler _networkHosts;
    private readonly ApplyNetworksHandler _applyNetworks;
    private readonly RemoveNetworkHandler _removeNetwork;
    private readonly RecoverNetworkHandler _recoverNetwork;
    private readonly CniRequests _cni;
    private readonly BindNetworkHandler _bindNetwork;
    private readonly JoinEndpointHandler _joinEndpoint;
    private readonly RemoveEndpointHandler _removeEndpoint;
    private readonly CheckEndpointHandler _checkEndpoint;
    private readonly RepairEndpointHandler _repairEndpoint;
    private readonly HandOverEndpointHandler _handOverEndpoint;
    private readonly ReserveAddressHandler _reserveAddress;
    private readonly ClusterHandler _cluster;
    private readonly PromoteHandler _promote;
    private readonly MergeHandler _merge;
    private readonly AccessHandler _access;
    private readonly TraceHandler _trace;

    /// <param name="getHostPrefixes">Routes and name servers that a default subnet must not overlap.</param>
    /// <param name="watch">The actor that serves watch requests.</param>
    public CommandDispatcherActor(
        NodeContext node,
        NetworkServices services,
        IActorRef networks,
        Func<ImmutableArray<Prefix>> getHostPrefixes,
        IActorRef watch
    )
    {
        var kernel = services.Netlink;
        var backend = new CommandBackend(node, networks, services.Registry);
        var details = new LinkDetails(node, kernel);
        var subnets = new DefaultSubnets(node, kernel, getHostPrefixes);
        _watch = watch;
        _authorizer = new(node.ReadModels);
        _updateNetwork = new(node, services, backend);
        _networkHosts = new(node);
        _applyNetworks = new(node, services, step => Dispatch(step, default), _log);
        _removeNetwork = new(node, backend);
        _recoverNetwork = new(node, backend);
        var shared = new SharedNetworks(node, _updateNetwork, _removeNetwork);
        _createNetwork = new(node, services, backend, _removeNetwork, subnets, shared);
        var expected = new ExpectedNetworks(node, _createNetwork);
        var checkNetwork = new CheckNetworkHandler(node, kernel, expected, _createNetwork);
        _cni = new(node, kernel, new(node, services, expected, _updateNetwork), checkNetwork);
        _bindNetwork = new(node, backend, shared);
        var ports = new PortAdmission(node, kernel);
        _joinEndpoint = new(node, kernel, backend, expected, _cni, details, ports);
        _removeEndpoint = new(node, services.Reconciler, backend);
        _checkEndpoint = new(node, kernel, expected, details);
        _repairEndpoint = new(node, services, details);
        var added = new AddedAddresses(node, kernel);
        _handOverEndpoint = new(node, backend, ports, added);
        _reserveAddress = new(node, backend, subnets, added);
        _cluster = new(node, backend, services.Registry);
        _promote = new(node, services.Registry);
        _merge = new(node, services.Registry);
        _access = new(node, backend);
        _trace = new(node);
        _idempotent = new(node, _createNetwork, _joinEndpoint, details);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case WatchCommand command when CommandLimits.Check(command) is { } tooLarge:
                Sender.Tell(new Refused(tooLarge));
                break;
            case WatchCommand command:
                _watch.Forward(command);
                break;
            case CommandEnvelope traced:
                Execute(traced).PipeTo(Sender, success: result => result.Message);
                break;
            case INodeCommand command:
                Execute(new(command, default)).PipeTo(Sender, success: result => result.Message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private async Task<Result> Execute(CommandEnvelope request)
    {
        var (command, parent) = request;
        Principal.Current = request.Principal;
        var started = Stopwatch.GetTimestamp();
        using var span = Spans.Start(command.GetType().Name, parent);
        Result reply;
        try
        {
            reply = (_authorizer.Check(command, request.Principal) ?? CommandLimits.Check(command)) is { } refusal
                ? Result.From(refusal)
                : await _admission.Run(command, () => Dispatch(command, span.ContextOr(parent)), request.Cancellation);
        }
        catch (Exception e)
        {
            var isMutating =
                command
                is not (
                    CheckEndpointCommand
                    or CheckNetworkCommand
                    or ChooseSubnetCommand
                    or TraceCommand
                    or ListNetworkHostsCommand
                );
            reply = Result.From(Faults.ToRefusal(_log, e, "the command", isMutating));
        }

        var outcome = reply.Refusal?.Code ?? Instruments.Done;
        span?.SetTag(Instruments.OutcomeTag, outcome);
        Instruments.RecordCommand(command, outcome, Stopwatch.GetElapsedTime(started), span);
        return reply;
    }

    private async Task<Result> Dispatch(INodeCommand command, ActivityContext trace) =>
        command switch
        {
            CreateNetworkCommand { Key: not null } c => await _idempotent.Handle(c),
            CreateNetworkCommand c => await _createNetwork.Handle(c),
            UpdateNetworkCommand c => await _updateNetwork.Handle(c),
            ListNetworkHostsCommand c => await _networkHosts.Handle(c),
            ApplyNetworksCommand c => await _applyNetworks.Handle(c),
            RemoveNetworkCommand c => await _removeNetwork.Handle(c),
            RecoverNetworkCommand c => await _recoverNetwork.Handle(c),
            CheckNetworkCommand c => await _cni.Check(c),
            BindNetworkCommand c => await _bindNetwork.Handle(c),
            UnbindNetworkCommand c => await _bindNetwork.Handle(c),

            JoinEndpointCommand { Key: not null } c => await _idempotent.Handle(c, trace),
            JoinEndpointCommand c => await _joinEndpoint.Handle(c, trace),
            LeaveEndpointCommand c => await _removeEndpoint.Handle(c),
            RemoveEndpointCommand c => await _removeEndpoint.Handle(c),
            CheckEndpointCommand c => await _checkEndpoint.Handle(_cni.Translate(c)),
            RepairEndpointCommand c => await _repairEndpoint.Handle(c),
            TraceCommand c => await _trace.Handle(c),
            CreateEndpointCommand c => await _handOverEndpoint.Handle(c),
            HandOverEndpointCommand c => await _handOverEndpoint.Handle(c),
            NameEndpointCommand c => await _handOverEndpoint.Handle(c),
            RecordSlaacCommand c => await _handOverEndpoint.Handle(c),
            ForgetEndpointCommand c => await _handOverEndpoint.Handle(c),

            ChooseSubnetCommand c => await _reserveAddress.Handle(c),
            ReserveAddressCommand c => await _reserveAddress.Handle(c),
            ReleaseReservationCommand c => await _reserveAddress.Handle(c),

            ForgetHostCommand c => await _cluster.Handle(c),
            EnrolmentCommand c => await _access.Handle(c),
            ChangeAccessCommand c => await _access.Handle(c),
            LeaveClusterCommand => await _cluster.LeaveCluster(),
            MergeClusterCommand c => await _merge.Handle(c),
            PromoteHostCommand => await _promote.Handle(),
            FormClusterCommand => await _cluster.FormCluster(),
            _ => throw new ArgumentException($"There is no handler for {command.GetType().Name}."),
        };
}
