using Akka.Actor;
using Akka.Remote.Transport;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Replaces the configured transport with <see cref="SocketTransport"/>. Services that copied cluster-tls.conf from an
/// earlier release name this adapter in their configuration.
/// </summary>
internal sealed class VettingTransportProvider : ITransportAdapterProvider
{
    public Transport Create(Transport wrappedTransport, ExtendedActorSystem system)
    {
        if (TlsSetup.Find(system) is null)
            return wrappedTransport;
        _ = wrappedTransport.Shutdown();
        return new SocketTransport(system, wrappedTransport.Config);
    }
}
