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
/// The API for services, in the cluster, behind its receptionist. Requests for another host go to the same actor there;
/// those for this host are commands for the dispatcher, or answered from the read models. It keeps nothing, and judges
/// nothing but whether a request can be understood.
/// </summary>
/// <param name="commands">The dispatcher of commands, in the host system.</param>
internal sealed class ClientApiActor(NodeContext node, IActorRef commands) : UntypedActor
{
    /// <summary>Longer than the dispatcher's own, whose refusal says more.</summary>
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
                _log.Warning("{Client} asked what cannot be read: {Why}", Sender.Path, unreadable.Why);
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

    /// <summary>This host by its name even while no catalogue knows it.</summary>
    private (HostId Host, Refusal? Refusal) Whom(Wire.Request request)
    {
        if (request.Needs > ClientProtocol.NodeLevel)
        {
            return (
                default,
                new(
                    RefusalCodes.RequestUnknown,
                    $"the client needs a node of level {request.Needs}, and host {node.HostName} has "
                        + $"{ClientProtocol.NodeLevel}: bring ipvland up to date there."
                )
            );
        }

        return request.Host.Length == 0 || request.Host == node.HostName || request.Host == node.Host.ToString()
            ? (node.Host, null)
            : References.Host(request.Host, node.ReadModels);
    }

    /// <summary>The other host answers whoever asked, itself.</summary>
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
                    $"host {node.ReadModels.Catalogue.Current.HostName(host)} cannot be reached from "
                        + $"{node.HostName} now: ipvlanctl cluster status shows why; ask again when it is back."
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
                        $"the answer has {reply.CalculateSize()} bytes, more than {ClientProtocol.MaxBytes}: "
                            + $"ipvlanctl on host {node.HostName} shows it."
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

    /// <summary>A trace that cannot be read is none: nobody is refused for what only observers look at.</summary>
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
    /// A client that has shown a certificate was named where its connection ends. Any other is trusted as a host, and
    /// known by its address: that of its own actor, for which the receptionist names the one that it speaks through.
    /// </summary>
    private Wire.Asker Nameless()
    {
        var path = ActorPath.TryParse(Uri.UnescapeDataString(Sender.Path.Name), out var client) ? client : Sender.Path;
        return new() { Name = $"service at {path.Address.HostPort()}", MayChange = true };
    }

    /// <summary>If the answer is too large, a smaller one is asked for: the marks are still where they were.</summary>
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
