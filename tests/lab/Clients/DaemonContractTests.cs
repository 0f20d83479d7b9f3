using IpvlanActors.Client;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Unit.Clients.Contract;
using Xunit;

namespace IpvlanActors.Tests.Lab.Clients;

/// <summary>Runs the client contract against real daemons, over TLS with a profile.</summary>
public sealed class DaemonContractTests(DaemonContractTests.Fixture fixture)
    : ClientContract(fixture),
        IClassFixture<DaemonContractTests.Fixture>
{
    public sealed class Fixture() : ReachableCluster(3), IContractCluster
    {
        private IpvlanClient? _client;

        public IpvlanClient Client => _client!;

        public TimeSpan Timeout => Machine.ScaleTimeout(60);

        public override async Task InitializeAsync()
        {
            await base.InitializeAsync();
            if (Options.SkipReason is null)
                _client = IpvlanClient.Connect(new() { Profile = Profile, Timeout = Timeout });
        }

        public override async Task DisposeAsync()
        {
            if (_client is not null)
                await _client.DisposeAsync();
            await base.DisposeAsync();
        }

        public async Task<string> AddContainer(string host) => (await GetHost(host).NewContainer()).Namespace.Path;

        public async Task<IEnumerable<string>> GetAddresses(string host, string netns) =>
            (await GetHost(host).Containers.Single(c => c.Namespace.Path == netns).Snapshot()).Links.SelectMany(link =>
                link.GlobalAddresses
            );

        public Task Kill(string host) => GetHost(host).Daemon.Kill();

        public async Task Restart(string host)
        {
            await GetHost(host).Daemon.Start();
            await WaitUntilSettled();
        }
    }
}
