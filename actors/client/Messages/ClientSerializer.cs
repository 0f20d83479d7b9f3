using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;

namespace IpvlanActors.Client.Messages;

/// <summary>
/// Serializes the client protocol (Wire/client.proto). Invalid input becomes <see cref="UnreadableMessage"/> instead of
/// throwing, so it neither closes the connection nor leaves the caller waiting.
/// </summary>
internal sealed class ClientSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public const int Id = 7204;
    public const string RequestManifest = "Q1";
    public const string ReplyManifest = "A1";

    /// <summary>The limit for a change of the policy, which must be able to replace all rules in one step.</summary>
    private const int MaxPolicyBytes = 1000 * 1000;

    private static readonly MessageParser<Wire.Request> RequestParser = Wire.Request.Parser.WithDiscardUnknownFields(
        true
    );
    private static readonly MessageParser<Wire.Reply> ReplyParser = Wire.Reply.Parser.WithDiscardUnknownFields(true);

    public override int Identifier => Id;

    public static int GetMaxBytes(IMessage message) =>
        message is Wire.Request { ChangePolicy: not null } ? MaxPolicyBytes : ClientProtocol.MaxBytes;

    public override string Manifest(object o) =>
        o switch
        {
            Wire.Request => RequestManifest,
            Wire.Reply => ReplyManifest,
            _ => throw new SerializationException(
                $"cannot serialize {o.GetType()}: it is not a client protocol message."
            ),
        };

    /// <exception cref="SerializationException">The message is too large or has an unsupported type.</exception>
    public override byte[] ToBinary(object obj)
    {
        _ = Manifest(obj);
        var message = (IMessage)obj;
        return message.CalculateSize() <= GetMaxBytes(message)
            ? message.ToByteArray()
            : throw new SerializationException(
                $"the message is too large to send: {message.CalculateSize()} bytes exceeds the limit of "
                    + $"{GetMaxBytes(message)}."
            );
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        try
        {
            return manifest switch
            {
                RequestManifest when bytes.Length > ClientProtocol.MaxBytes => ReadLargeRequest(bytes),
                _ when bytes.Length > ClientProtocol.MaxBytes => TooLarge(bytes),
                RequestManifest => RequestParser.ParseFrom(bytes),
                ReplyManifest => ReplyParser.ParseFrom(bytes),
                _ => new UnreadableMessage($"unknown message type '{manifest}'. The sender runs a newer version."),
            };
        }
        catch (InvalidProtocolBufferException e)
        {
            return new UnreadableMessage(
                $"failed to parse a message of {bytes.Length} bytes: {e.Message.TrimEnd('.')}."
            );
        }
    }

    private static object ReadLargeRequest(byte[] bytes)
    {
        try
        {
            return
                bytes.Length <= MaxPolicyBytes && RequestParser.ParseFrom(bytes) is { ChangePolicy: not null } request
                ? request
                : TooLarge(bytes);
        }
        catch (InvalidProtocolBufferException)
        {
            return TooLarge(bytes);
        }
    }

    private static UnreadableMessage TooLarge(byte[] bytes) =>
        new(
            $"the message is too large: {bytes.Length} bytes exceeds the limit of {ClientProtocol.MaxBytes}. Send a "
                + "smaller message."
        );
}
