using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Takes over the name and ID of Akka's JSON serializer, which instantiates any type the sender specifies. Strict
/// serialization blocks only outbound JSON; this also blocks inbound JSON.
/// </summary>
internal sealed class RefusingSerializer(ExtendedActorSystem system) : Serializer(system)
{
    /// <summary>Akka requires this constructor because it has settings for the "json" serializer.</summary>
    public RefusingSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => _ = settings;

    /// <summary>The ID of Akka's JSON serializer.</summary>
    public override int Identifier => 1;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) =>
        throw new SerializationException(
            $"cannot send {obj?.GetType().FullName ?? "null"}: the type has no registered serializer, and JSON "
                + "serialization is disabled."
        );

    public override object FromBinary(byte[] bytes, Type type) =>
        throw new SerializationException(
            $"rejected a JSON message of {bytes?.Length ?? 0} bytes. The sender is not an ipvland host, because hosts "
                + "never send JSON."
        );
}
