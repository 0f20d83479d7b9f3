using Akka.Actor;
using Akka.Hosting;
using IpvlanActors.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace IpvlanActors.Hosting;

/// <summary>Adds the ipvlan client to a service's actor system.</summary>
public static class IpvlanHostingExtensions
{
    private const string Name = "ipvlan";

    /// <summary>
    /// Starts the client actor, registers it under the key <see cref="IpvlanClient"/>, and adds the health check
    /// <c>ipvlan</c>. Call this before the <c>WithActors</c> that uses the actor. The actor system's configuration is
    /// not changed, and no host needs to be running yet. Invalid options make the service's start fail.
    /// </summary>
    public static AkkaConfigurationBuilder WithIpvlanClient(
        this AkkaConfigurationBuilder builder,
        Action<IpvlanOptions> configure
    )
    {
        var options = new IpvlanOptions();
        configure(options);
        var clientOptions = options.ToClientOptions();
        builder.WithActors(
            (system, registry) =>
            {
                var client = IpvlanClient.Start(system, clientOptions, Name);
                system.WithExtension<ClientHolder, ClientHolderProvider>().Client = client;
                registry.Register<IpvlanClient>(client.Actor);
            }
        );
        var check = new IpvlanHealthCheck(options.HealthCheckTimeout);
        return builder.WithHealthCheck(new AkkaHealthCheckRegistration(Name, check, HealthStatus.Unhealthy, [Name]));
    }

    /// <inheritdoc cref="WithIpvlanClient(AkkaConfigurationBuilder, Action{IpvlanOptions})"/>
    /// <param name="configuration">
    /// A section with the properties of <see cref="IpvlanOptions"/>. An unknown key is an error.
    /// </param>
    /// <param name="configure">Overrides the section's values.</param>
    public static AkkaConfigurationBuilder WithIpvlanClient(
        this AkkaConfigurationBuilder builder,
        IConfiguration configuration,
        Action<IpvlanOptions>? configure = null
    ) =>
        builder.WithIpvlanClient(options =>
        {
            configuration.Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
            configure?.Invoke(options);
        });

    /// <summary>Returns the client for use outside actors. It stops with the system, so do not dispose it.</summary>
    /// <exception cref="InvalidOperationException">The client has not been started.</exception>
    public static IpvlanClient GetIpvlanClient(this ActorSystem system) =>
        FindClient(system)
        ?? throw new InvalidOperationException(
            $"actor system {system.Name} has no ipvlan client. Call {nameof(WithIpvlanClient)} before the actors that "
                + "use the client, and start the host."
        );

    internal static IpvlanClient? FindClient(ActorSystem system) =>
        system.WithExtension<ClientHolder, ClientHolderProvider>().Client;

    private sealed class ClientHolder : IExtension
    {
        public IpvlanClient? Client { get; set; }
    }

    private sealed class ClientHolderProvider : ExtensionIdProvider<ClientHolder>
    {
        public override ClientHolder CreateExtension(ExtendedActorSystem system) => new();
    }
}
