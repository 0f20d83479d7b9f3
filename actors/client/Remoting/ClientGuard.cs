using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Restricts a client to API requests and receptionist discovery. Adds the name and permissions from the connection's
/// certificate to each request.
/// </summary>
internal sealed class ClientGuard(PeerCertificate peer)
{
    private const string Receptionist = "/system/receptionist";
    private const int ChildName = 2;

    // IDs and manifests of Akka's built-in serializers.
    private const int PublishSubscribe = 9;
    private const string SendManifest = "C";
    private const int Selected = 6;
    private static readonly (int Serializer, string Manifest)[] Contact = [(15, "B"), (15, "C"), (16, "ID")];

    private static readonly MessageParser<Wire.Request> Requests = Wire.Request.Parser.WithDiscardUnknownFields(true);

    /// <returns>The frame to forward, or null if the client is not allowed to send it.</returns>
    /// <exception cref="InvalidProtocolBufferException">The bytes are not an Akka.Remote frame.</exception>
    public ByteString? Pass(ByteString bytes)
    {
        var frame = Frame.Parser.ParseFrom(bytes);
        if (frame.Payload.IsEmpty)
            return bytes;
        var delivery = Delivery.Parser.ParseFrom(frame.Payload);
        if (delivery.Envelope is not { } envelope)
            return bytes;
        if (Request(envelope) is { } send)
        {
            send.Payload.Message = Signed(send.Payload.Message);
            envelope.Message.Message = send.ToByteString();
            frame.Payload = delivery.ToByteString();
            return frame.ToByteString();
        }

        return peer.MayBeHost || IsContact(envelope) ? bytes : null;
    }

    /// <summary>The certificate's identity and permissions in wire format.</summary>
    private Wire.Asker Asker =>
        new()
        {
            Name = $"certificate {peer.Name}",
            MayChange = peer.MayBeHost || peer.Role is CertificateRole.Client or CertificateRole.Admin,
            Networks = { peer.Networks },
        };

    private ByteString Signed(ByteString request)
    {
        var read = Requests.ParseFrom(request);
        read.Asker = Asker;
        return read.ToByteString();
    }

    /// <returns>The API request, or null if the envelope contains something else.</returns>
    private static Send? Request(Envelope envelope)
    {
        if (!IsReceptionist(envelope.Recipient?.Path) || !Is(envelope.Message, PublishSubscribe, SendManifest))
            return null;
        var send = Send.Parser.ParseFrom(envelope.Message.Message);
        return
            send.Path == ClientProtocol.Path && Is(send.Payload, ClientSerializer.Id, ClientSerializer.RequestManifest)
            ? send
            : null;
    }

    private static bool IsContact(Envelope envelope)
    {
        if (envelope.Message?.Serializer != Selected)
            return IsReceptionist(envelope.Recipient?.Path) && IsContact(envelope.Message);
        var selection = Selection.Parser.ParseFrom(envelope.Message.Message);
        return selection.Steps.All(s => s.Kind == ChildName)
            && "/" + string.Join('/', selection.Steps.Select(s => s.Name)) == Receptionist
            && IsContact(selection.Payload);
    }

    private static bool IsContact(Payload? message) => Contact.Any(c => Is(message, c.Serializer, c.Manifest));

    private static bool Is(Payload? message, int serializer, string manifest) =>
        message is not null && message.Serializer == serializer && message.Manifest.ToStringUtf8() == manifest;

    /// <summary>
    /// Matches the receptionist's path, which starts with the host address and may end in an actor UID.
    /// </summary>
    private static bool IsReceptionist(string? path) =>
        path?.Split('#')[0].EndsWith(Receptionist, StringComparison.Ordinal) == true && path.Count(c => c == '/') == 4;
}
