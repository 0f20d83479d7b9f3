using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using IpvlanActors.Client.Remoting.Frames;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Presents a client's inbound connection to Akka as an outbound association. With passive connections off, Akka
/// connects to every peer that it sends to, but a client may be behind NAT and has no host certificate. Messages go
/// over the client's connection. The handshake and heartbeats are answered locally, because the inbound association
/// already exchanges them.
/// </summary>
/// <param name="handshake">The client's handshake frame.</param>
internal sealed class ReplyChannel(Connection connection, Address client, ByteString handshake)
    : AssociationHandle(connection.LocalAddress, client)
{
    private volatile bool _isAssociated;

    public override bool Write(ByteString payload)
    {
        if (payload.Span is [var tag, ..] && WireFormat.GetTagFieldNumber(tag) == Frame.PayloadFieldNumber)
            return connection.Write(payload);
        switch (Frame.Parser.ParseFrom(payload).Instruction?.Command)
        {
            case Command.Associate:
                Notify(new InboundPayload(handshake));
                _isAssociated = true;
                break;
            case Command.Heartbeat:
                Notify(new InboundPayload(payload));
                break;
        }

        return true;
    }

    /// <summary>Passes on an acknowledgement of system messages, which Akka ignores on inbound associations.</summary>
    public void CopyAcknowledgement(ByteString frame)
    {
        if (_isAssociated && Delivery.Parser.ParseFrom(Frame.Parser.ParseFrom(frame).Payload).Ack is { } ack)
        {
            Notify(
                new InboundPayload(new Frame { Payload = new Delivery { Ack = ack }.ToByteString() }.ToByteString())
            );
        }
    }

    /// <summary>Reports a shutdown, because Akka keeps an actor for two days after any other disconnect.</summary>
    public void Close() => Notify(new Disassociated(DisassociateInfo.Shutdown));

#pragma warning disable CS0672 // The overload that takes a reason calls this one.
    public override void Disassociate() => _isAssociated = false;
#pragma warning restore CS0672

    private void Notify(IHandleEvent handleEvent) =>
        _ = ReadHandlerSource.Task.ContinueWith(
            listener => listener.Result.Notify(handleEvent),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
}
