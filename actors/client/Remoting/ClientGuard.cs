using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Restricts a client to API requests and to discovering the receptionist (Akka's gateway actor for external clients).
/// Adds the name and permissions from its certificate to each request.
/// </summary>
internal sealed class ClientGuard(PeerCertificate peer)
{
    private const string ReceptionistPath = "/system/receptionist";
    private const int ChildNameStep = 2;

    // IDs and manifests of Akka's built-in serializers.
    private const int PubSubSerializerId = 9;
    private const string SendManifest = "C";
    private const int SelectionSerializerId = 6;
    private static readonly (int Serializer, string Manifest)[] DiscoveryMessages = [(15, "B"), (15, "C"), (16, "ID")];

    private static readonly MessageParser<Wire.Request> RequestParser = Wire.Request.Parser.WithDiscardUnknownFields(
        true
    );

    /// <returns>The frame to forward, or null if the client is not allowed to send it.</returns>
    /// <exception cref="InvalidProtocolBufferException">The bytes are not an Akka.Remote frame.</exception>
    public ByteString? Filter(ByteString bytes)
    {
        var frame = Frame.Parser.ParseFrom(bytes);
        if (frame.Payload.IsEmpty)
            return bytes;
        var delivery = Delivery.Parser.ParseFrom(frame.Payload);
        if (delivery.Envelope is not { } envelope)
            return bytes;
        if (ExtractRequest(envelope) is { } send)
        {
            send.Payload.Message = AttachPrincipal(send.Payload.Message);
            envelope.Message.Message = send.ToByteString();
            frame.Payload = delivery.ToByteString();
            return frame.ToByteString();
        }

        return peer.MayBeHost || IsDiscovery(envelope) ? bytes : null;
    }

    /// <summary>The certificate's identity and permissions in wire format.</summary>
    public Wire.Asker Principal =>
        new()
        {
            Name = $"certificate {peer.Name}",
            MayChange = peer.MayBeHost || peer.Role is CertificateRole.Client or CertificateRole.Admin,
            MayAttach = peer.Role is CertificateRole.Attach,
            MayConnect = peer.Role is CertificateRole.Connect,
            Networks = { peer.Networks },
        };

    private ByteString AttachPrincipal(ByteString request)
    {
        var parsed = RequestParser.ParseFrom(request);
        parsed.Asker = Principal;
        return parsed.ToByteString();
    }

    /// <returns>The API request, or null if the envelope contains something else.</returns>
    private static Send? ExtractRequest(Envelope envelope)
    {
        if (!IsReceptionist(envelope.Recipient?.Path) || !Matches(envelope.Message, PubSubSerializerId, SendManifest))
            return null;
        var send = Send.Parser.ParseFrom(envelope.Message.Message);
        return
            send.Path == ClientProtocol.Path
            && Matches(send.Payload, ClientSerializer.Id, ClientSerializer.RequestManifest)
            ? send
            : null;
    }

    private static bool IsDiscovery(Envelope envelope)
    {
        if (envelope.Message?.Serializer != SelectionSerializerId)
            return IsReceptionist(envelope.Recipient?.Path) && IsDiscovery(envelope.Message);
        var selection = Selection.Parser.ParseFrom(envelope.Message.Message);
        return selection.Steps.All(s => s.Kind == ChildNameStep)
            && "/" + string.Join('/', selection.Steps.Select(s => s.Name)) == ReceptionistPath
            && IsDiscovery(selection.Payload);
    }

    private static bool IsDiscovery(Payload? message) =>
        DiscoveryMessages.Any(c => Matches(message, c.Serializer, c.Manifest));

    private static bool Matches(Payload? message, int serializer, string manifest) =>
        message is not null && message.Serializer == serializer && message.Manifest.ToStringUtf8() == manifest;

    /// <summary>
    /// Matches the path of Akka's client gateway actor (the receptionist), which starts with the host address and may
    /// end in an actor UID.
    /// </summary>
    private static bool IsReceptionist(string? path) =>
        path?.Split('#')[0].EndsWith(ReceptionistPath, StringComparison.Ordinal) == true
        && path.Count(c => c == '/') == 4;
}
