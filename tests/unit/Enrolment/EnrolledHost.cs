using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.AspNetCore.Builder;

namespace IpvlanActors.Tests.Unit.Enrolment;

/// <summary>An enrolled host on loopback. Only the first one has the CA key.</summary>
internal sealed class EnrolledHost : IAsyncDisposable
{
    private readonly DaemonSettings _settings;
    private WebApplication? _api;
    private volatile DaemonContext? _daemon;

    public EnrolledHost(X509Certificate2 authority, int number, EnrolledHost? first = null, bool isPod = false)
    {
        var (name, port) = ($"h{number}", FreePort.Next());
        Host = new(name, $"10.0.0.{number}", port, first?.Host.Port ?? port)
        {
            Credentials = CreateSetup,
            Clock = Clock,
        };
        Store = new(Host.Folder);
        using var key = Store.LoadOrCreateKey();
        Store.Write(Store.AuthorityPath, authority.ExportCertificatePem());
        if (first is null)
            Store.Write(Store.AuthorityKeyPath, authority.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        Store.Write(Store.CertificatePath, HostCertificates.Issue(authority, new(key), name, DateTimeOffset.UtcNow));
        Store.Save(new(name, "127.0.0.1", "lo", IsFounder: first is null, [], []));
        var config = SettingValues.Defaults.With(ClusterKeys.Port, $"{port}", "test");
        if (isPod)
            config = config.With(KubernetesKeys.Credentials, Host.Folder, "test");
        _settings = DaemonSettings.Read(config, Host.Folder, Path.Combine(Host.Folder, "api.sock"));
    }

    public ClusterHost Host { get; }

    public OffsetClock Clock { get; } = new();

    public EnrolmentStore Store { get; }

    public string Contact => $"127.0.0.1:{Host.Port}";

    public async Task Start()
    {
        await Host.Start();
        _daemon = new(Host.Node, _settings, 0, DateTimeOffset.UtcNow);
        _api = await ApiServer.Start(_daemon);
    }

    /// <summary>Runs ipvlanctl on this host's socket.</summary>
    public Task<CtlRunResult> Run(string line) => Tool.Run(line, _settings.Socket);

    public async ValueTask DisposeAsync()
    {
        if (_api is not null)
        {
            await _daemon!.ClusterPort.Close();
            await _api.DisposeAsync();
        }

        await Host.DisposeAsync();
    }

    private ActorSystemSetup CreateSetup()
    {
        var credentials = HostCredentials.Load(_settings.Tls!).Mesh;
        return ActorSystemSetup.Create(
            new TlsSetup(() => credentials)
            {
                Enrolment = (stream, remote, peer, cancel) =>
                    _daemon!.Enrolment.Server.Serve(stream, remote, peer, cancel),
                Http = (stream, remote, cancel) => _daemon!.ClusterPort.Serve(stream, remote, cancel),
            }
        );
    }
}
