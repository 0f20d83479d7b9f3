using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Telemetry;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>
/// Serves the client API through the cluster receptionist. Forwards requests for another host to that host's instance,
/// and handles local ones through the dispatcher or the read models. It is stateless and only checks that a request is
/// well-formed and supported.
/// </summary>
/// <param name="commands">The command dispatcher in the host actor system.</param>
internal sealed class ClientApiActor(NodeContext node, IActorRef commands) : UntypedActor
{
    /// <summary>Longer than the dispatcher's timeout, which produces a more specific error.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(110);

    private readonly ILoggingAdapter _log = Context.GetLogger();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Wire.Request request:
                Receive(request);
                break;
            case Unreadable unreadable:
                _log.Warning("invalid request from {Client}: {Why}", Sender.Path, unreadable.Why);
                Sender.Tell(ClientReplies.Refused(new(RefusalCodes.RequestInvalid, unreadable.Why)));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Receive(Wire.Request request)
    {
        request.Asker ??= Nameless();
        var (host, refusal) = Whom(request);
        if (refusal is not null)
            Sender.Tell(ClientReplies.Refused(refusal));
        else if (host == node.Host)
            Answer(request).PipeTo(Sender, Self);
        else
            HandOn(request, host);
    }

    /// <summary>Resolves the target host. The local name resolves even if it is not in the catalogue.</summary>
    private (HostId Host, Refusal? Refusal) Whom(Wire.Request request)
    {
        if (request.Needs > ClientProtocol.NodeLevel)
        {
            return (
                default,
                new(
                    RefusalCodes.RequestUnknown,
                    $"the client requires API level {request.Needs}, but host {node.HostName} supports only level "
                        + $"{ClientProtocol.NodeLevel}. Upgrade ipvland on that host."
                )
            );
        }

        return request.Host.Length == 0 || request.Host == node.HostName || request.Host == node.Host.ToString()
            ? (node.Host, null)
            : References.Host(request.Host, node.ReadModels);
    }

    /// <summary>Forwards the request to another host, which replies directly to the caller.</summary>
    private void HandOn(Wire.Request request, HostId host)
    {
        if (MemberRoles.Speakers(Cluster.Get(Context.System).State).TryGetValue(host, out var member))
        {
            request.Host = host.ToString();
            Context.ActorSelection(member.Address + ClientProtocol.Path).Tell(request, Sender);
            return;
        }

        Sender.Tell(
            ClientReplies.Refused(
                new(
                    RefusalCodes.HostUnreachable,
                    $"host {node.ReadModels.Catalogue.Current.HostName(host)} is unreachable from {node.HostName}. "
                        + "Check 'ipvlanctl cluster status', and retry when it is reachable."
                )
            )
        );
    }

    private async Task<Wire.Reply> Answer(Wire.Request request)
    {
        try
        {
            var reply = await Find(request);
            return reply.CalculateSize() <= ClientProtocol.MaxBytes
                ? reply
                : ClientReplies.Refused(
                    new(
                        RefusalCodes.RequestInvalid,
                        $"the response is too large ({reply.CalculateSize()} bytes, limit {ClientProtocol.MaxBytes}). "
                            + $"Use ipvlanctl on host {node.HostName} to view the result."
                    )
                );
        }
        catch (Exception e)
        {
            var asked = $"{request.AskCase} on host {node.HostName}";
            return ClientReplies.Refused(
                Faults.Refuse(_log, e, asked, changes: ClientCommands.Of(request) is not null)
            );
        }
    }

    private async Task<Wire.Reply> Find(Wire.Request request)
    {
        if (request.AskCase == Wire.Request.AskOneofCase.Follow)
            return await Follow(request.Follow);
        return ClientCommands.Of(request) is { } command
            ? ClientReplies.Of(await commands.Ask<object>(For(request, command), Patience), node.ReadModels)
            : ClientLists.Answer(request, node);
    }

    /// <summary>Attaches the caller and trace context. An invalid traceparent is ignored.</summary>
    private static Traced For(Wire.Request request, INodeCommand command) =>
        new(
            command,
            ActivityContext.TryParse(request.Traceparent, null, isRemote: true, out var parent) ? parent : default
        )
        {
            Asker = new(request.Asker.Name)
            {
                // The client protocol has no administrative requests, so it never grants the admin role.
                Role = request.Asker.MayChange ? CallerRole.Client : CallerRole.Reader,
                Networks = [.. request.Asker.Networks],
            },
        };

    /// <summary>
    /// Identifies a client without a certificate, which is trusted like a host, by its address. The receptionist names
    /// its proxy after the client's path. Clients with a certificate were already identified by the transport.
    /// </summary>
    private Wire.Asker Nameless()
    {
        var path = ActorPath.TryParse(Uri.UnescapeDataString(Sender.Path.Name), out var client) ? client : Sender.Path;
        return new() { Name = $"service at {path.Address.HostPort()}", MayChange = true };
    }

    /// <summary>Runs a watch request. An oversized reply is retried from the same marks with half the limit.</summary>
    private async Task<Wire.Reply> Follow(Wire.Follow follow)
    {
        var command = ClientCommands.Of(follow);
        while (true)
        {
            var answer = await commands.Ask<object>(command, command.Wait + TimeSpan.FromSeconds(10));
            var reply = answer is Watching.WatchReply news
                ? ClientReplies.Of(news, node)
                : ClientReplies.Of(answer, node.ReadModels);
            if (reply.CalculateSize() <= ClientProtocol.MaxBytes)
                return reply;
            if (command.Limit == 1)
                return ClientReplies.Shortened(reply);
            command = command with { Limit = command.Limit / 2, Wait = TimeSpan.Zero };
        }
    }
}
