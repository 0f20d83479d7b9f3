using System.Diagnostics;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>
/// Serves the client API through the cluster receptionist. Forwards requests for another host to that host's instance,
/// and handles local ones through the dispatcher or the read models. It is stateless and only checks that a request is
/// well-formed and supported.
/// </summary>
/// <param name="commands">The command dispatcher in the host actor system.</param>
internal sealed class ClientApiActor(NodeContext node, IActorRef commands, RegistryEventReader registryEvents)
    : UntypedActor
{
    /// <summary>Long enough for the command dispatcher to time out first, because its error is more specific.</summary>
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(110);

    private readonly ILoggingAdapter _log = Context.GetLogger();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Wire.Request request:
                OnRequest(request);
                break;
            case Located located:
                Route(located.Request, located.Host);
                break;
            case UnreadableMessage unreadable:
                _log.Warning("invalid request from {Client}: {Why}", Sender.Path, unreadable.Reason);
                Sender.Tell(ClientReplies.Refused(new(RefusalCodes.RequestInvalid, unreadable.Reason)));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnRequest(Wire.Request request)
    {
        request.Asker ??= IdentifyAnonymousClient();
        var host = ResolveHost(request);
        if (host.Refusal is not null || EndpointLocator.Create(request, node, Context.System) is not { } locator)
            Route(request, host);
        else if (EndpointLocator.GetReference(request) is { AnyHost: false } reference)
            Route(request, RefuseUnscoped(reference));
        else
            Locate(request, locator).PipeTo(Self, Sender);
    }

    /// <summary>A client that omits <c>any_host</c> may mean only this host, so a search is unsafe.</summary>
    private static Refusal RefuseUnscoped(Wire.EndpointRef reference) =>
        new(
            RefusalCodes.RequestInvalid,
            $"the request for endpoint '{reference.Endpoint}' specifies no host. Specify the host, or upgrade "
                + "IpvlanActors.Client to 1.2 or later."
        );

    private async Task<Located> Locate(Wire.Request request, EndpointLocator locator)
    {
        try
        {
            return new(request, await locator.Locate());
        }
        catch (Exception e)
        {
            return new(request, Faults.ToRefusal(_log, e, "the search for the endpoint's host", isMutating: false));
        }
    }

    private void Route(Wire.Request request, Result<HostId> target)
    {
        var (host, refusal) = target;
        if (refusal is not null)
            Sender.Tell(ClientReplies.Refused(refusal));
        else if (host == node.Host)
            HandleLocally(request).PipeTo(Sender, Self);
        else
            ForwardToHost(request, host);
    }

    /// <summary>Resolves the target host. This host's own name resolves even before it has registered.</summary>
    private Result<HostId> ResolveHost(Wire.Request request)
    {
        if (request.Needs > ClientProtocol.NodeLevel)
        {
            return new Refusal(
                RefusalCodes.RequestUnknown,
                $"the client requires API level {request.Needs}, but host {node.HostName} supports only level "
                    + $"{ClientProtocol.NodeLevel}. Upgrade ipvland on that host."
            );
        }

        if (request is { Host: "", Follow.Registry: true })
            return registryEvents.FindHost();
        return request.Host.Length == 0 || request.Host == node.HostName || request.Host == node.Host.ToString()
            ? node.Host
            : ReferenceResolver.ResolveHost(request.Host, node.ReadModels);
    }

    /// <summary>Forwards the request to another host, which replies directly to the caller.</summary>
    private void ForwardToHost(Wire.Request request, HostId host)
    {
        if (ClusterRoster.Get(Context.System).Current.Primaries.TryGetValue(host, out var member))
        {
            request.Host = host.ToString();
            Context.ActorSelection(member.Address + ClientProtocol.Path).Tell(request, Sender);
            return;
        }

        Sender.Tell(ClientReplies.Refused(ClientReplies.HostAbsent(host, node)));
    }

    private async Task<Wire.Reply> HandleLocally(Wire.Request request)
    {
        try
        {
            var reply = await Execute(request);
            if (reply.CalculateSize() <= ClientProtocol.MaxBytes)
                return reply;
            var text =
                $"the response is too large ({reply.CalculateSize()} bytes, limit {ClientProtocol.MaxBytes}). Use "
                + $"ipvlanctl on host {node.HostName} to view the result.";
            return ClientReplies.Refused(new(RefusalCodes.RequestInvalid, text));
        }
        catch (Exception e)
        {
            var operation = $"{request.AskCase} on host {node.HostName}";
            var isMutating = ClientCommands.Find(request)?.Read(request).IsMutating ?? false;
            return ClientReplies.Refused(Faults.ToRefusal(_log, e, operation, isMutating));
        }
    }

    private async Task<Wire.Reply> Execute(Wire.Request request)
    {
        if (request.Follow is { Registry: true })
        {
            return (await registryEvents.Read(request.Follow)).Match(
                news => new() { News = news },
                ClientReplies.ToProto
            );
        }

        if (request.AskCase == Wire.Request.AskOneofCase.Follow)
            return await RunWatch(request.Follow);
        if (ClientCommands.Find(request) is not { } binding)
            return ClientQueryHandler.Handle(request, node).Match(reply => reply, ClientReplies.ToProto);
        var result = await commands.Ask(WithCallerContext(request, binding.Read(request)), CommandTimeout);
        return result is Refused refused
            ? ClientReplies.ToProto(refused)
            : binding.Write(result, request, node.ReadModels);
    }

    /// <summary>Attaches the caller and trace context. An invalid traceparent is ignored.</summary>
    private static CommandEnvelope WithCallerContext(Wire.Request request, INodeCommand command) =>
        new(
            command,
            ActivityContext.TryParse(request.Traceparent, null, isRemote: true, out var parent) ? parent : default
        )
        {
            Principal = new(request.Asker.Name)
            {
                // The client protocol has no administrative requests, so it never grants the admin role.
                Role =
                    request.Asker.MayChange ? CallerRole.Client
                    : request.Asker.MayAttach ? CallerRole.Attach
                    : request.Asker.MayConnect ? CallerRole.Connect
                    : CallerRole.Reader,
                Networks = [.. request.Asker.Networks],
            },
        };

    /// <summary>
    /// Identifies a client that has no certificate by its network address, and trusts it like a host. The transport
    /// identifies clients with certificates.
    /// </summary>
    private Wire.Asker IdentifyAnonymousClient() =>
        new() { Name = $"service at {GetClientAddress().HostPort()}", MayChange = true };

    /// <summary>Returns the sender's address, which the receptionist embeds in the name of its proxy actor.</summary>
    private Address GetClientAddress() =>
        (ActorPath.TryParse(Uri.UnescapeDataString(Sender.Path.Name), out var client) ? client : Sender.Path).Address;

    /// <summary>
    /// Runs a watch request. If the reply is too large, repeats the request with half the item limit.
    /// </summary>
    private async Task<Wire.Reply> RunWatch(Wire.Follow follow)
    {
        var command = ClientCommands.FromProto(follow);
        while (true)
        {
            var result = await commands.Request(command, command.Wait + TimeSpan.FromSeconds(10));
            var reply = result.Match(changes => ClientReplies.ToProto(changes, node), ClientReplies.ToProto);
            if (reply.CalculateSize() <= ClientProtocol.MaxBytes)
                return reply;
            if (command.Limit == 1)
                return ClientReplies.StripEventJson(reply);
            command = command with { Limit = command.Limit / 2, Wait = TimeSpan.Zero };
        }
    }

    private sealed record Located(Wire.Request Request, Result<HostId> Host);
}
