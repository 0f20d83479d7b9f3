using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.DistributedData;
using IpvlanActors.Client;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Journal;
using IpvlanActors.Raft;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.State;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>One host of a cluster on loopback: everything is real but the kernel.</summary>
/// <param name="seeds">The ports of the seed hosts. The first seed runs the registry.</param>
internal sealed class ClusterHost(string name, string address, int port, params int[] seeds) : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    private static readonly Config QuietConfig = ConfigurationFactory.ParseString(
        """
        akka.loggers = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.persistence.journal.sqlite.synchronous = NORMAL
        """
    );

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-mesh-").FullName;
    private ActorSystem? _system;
    private IActorRef _commands = ActorRefs.Nobody;
    private NodeContext? _context;

    public FakeKernel Kernel { get; } = new();

    /// <summary>The TLS setup for cluster connections, or null for plaintext.</summary>
    public Func<ActorSystemSetup>? Credentials { get; init; }

    /// <summary>The boot ID for the next start. Change it to simulate a reboot.</summary>
    public string BootId { get; set; } = FakeKernel.BootId;

    /// <summary>
    /// The registry's database, or null for SQLite. Either way, the registry starts on the first host.
    /// </summary>
    public string? Database { get; init; }

    /// <summary>Whether this host may run the registry without being the first seed. Requires a database.</summary>
    public bool IsCandidate { get; init; }

    /// <summary>The setting ipvland.cluster.registry for the next start. Null means auto.</summary>
    public bool? HasRegistry { get; set; }

    public bool AutoMerge { get; set; } = true;

    /// <summary>The number of members beyond which hosts become agents.</summary>
    public int MaxMembers { get; init; } = 7;

    public bool KeepsOneVoter { get; set; }

    public TimeSpan VoterTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The interval of Akka.Cluster's gossip, as a HOCON duration.</summary>
    public string GossipInterval { get; init; } = "100 ms";

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    public ReadModels ReadModels => _context!.ReadModels;

    public HostView View => ReadModels.View.Current;

    public long Incarnation { get; private set; }

    /// <summary>The port for the next start. Change it to simulate an address change.</summary>
    public int Port { get; set; } = port;

    /// <summary>The seed ports for the next start.</summary>
    public int[] Seeds { get; set; } = seeds;

    /// <summary>The machine ID reported to the registry. Empty simulates an older version.</summary>
    public string Machine { get; set; } = "";

    /// <inheritdoc cref="NodeContext.RetiredEndpoints"/>
    public ImmutableHashSet<EndpointId> RetiredEndpoints { get; set; } = [];

    public string Folder => _folder;

    /// <summary>The node object that the daemon would use.</summary>
    public Node Node => new(_system!, _context!, _commands, Incarnation);

    private string Journal => Path.Combine(_folder, "journal.db");

    public async Task Start()
    {
        if (Incarnation == 0)
            Kernel.AddLink("eth0", address + "/24");
        var view = HostJournal.LoadView(Journal);
        var host = view.Host.Id ?? new HostId(Guid.NewGuid());

        _context = new(host, name, BootId, Clock, new(new HostViewStore(view)), TimeSpan.Zero, static _ => { })
        {
            Journal = $"{Journal} copy {SqliteJournalFile.GetBackupId(Journal)}",
            Machine = Machine,
            RetiredEndpoints = RetiredEndpoints,
            FindNetworks = isKnown => Task.FromResult(Database is null ? JournaledNetworks.Find(Journal, isKnown) : []),
            FindJournaledEndpoints = endpoints => HostJournal.FindJournaledEndpoints(Journal, endpoints),
        };
        var persistence = SqlitePersistence.ConfigFor(Journal);
        _system = ActorSystem.Create(
            "host",
            QuietConfig.WithFallback(persistence).WithFallback(HoconFiles.Host).WithFallback(JournalSerializer.Config)
        );
        var monitor = RegistryJournal.CreateMonitor(_context.ReadModels);
        Func<ImmutableArray<Prefix>> getLocalPrefixes = static () => [];
        var options = CreateClusterOptions(host, persistence);
        var machine = new NodeMachine(
            () => new KernelGate(Kernel).Open(),
            static () => null,
            getLocalPrefixes,
            () => options
        )
        {
            ClusterSetup = () => (Credentials?.Invoke() ?? ActorSystemSetup.Empty).And(monitor),
            RegistryStore = IsCandidate ? new RegistryJournal(MemberRoles.PostgresRegistry, Database!).Identify : null,
            OpenHistory = () => new HostHistory(Journal),
            OpenRegistryHistory = () =>
                (Database is null ? RegistryJournal.InFile : new(MemberRoles.PostgresRegistry, Database)).OpenHistory(Journal),
        };
        var ready = await _system
            .ActorOf(Props.Create<NodeActor>(_context, machine), "node")
            .Ask<NodeReady>(new StartNode(), WaitTimeout);
        (_commands, Incarnation) = (ready.Commands, ready.Incarnation);
    }

    /// <summary>Copies another host's journal to this host. Call before the first start.</summary>
    public void CopyJournalFrom(ClusterHost other) => SqliteJournalFile.Backup(other.Journal, Journal);

    public string Backup()
    {
        var file = Path.Combine(_folder, $"backup-{Guid.NewGuid():N}.db");
        SqliteJournalFile.Backup(Journal, file);
        return file;
    }

    /// <summary>Overwrites the stopped host's journal in place, keeping its inode, as a manual restore would.</summary>
    public void Restore(string backup)
    {
        File.Delete(Journal + "-wal");
        File.Delete(Journal + "-shm");
        File.Copy(backup, Journal, overwrite: true);
    }

    /// <summary>Simulates the loss of the stopped host's data, so that it starts with a new identity.</summary>
    /// <returns>An action that restores the original data.</returns>
    public Action LoseJournal()
    {
        var savedFolder = Directory.CreateDirectory(Path.Combine(_folder, Guid.NewGuid().ToString("N"))).FullName;
        Move(_folder, savedFolder);
        return () =>
        {
            foreach (var file in Directory.EnumerateFiles(_folder, "journal.db*"))
                File.Delete(file);
            Move(savedFolder, _folder);
        };

        static void Move(string from, string to)
        {
            foreach (var file in Directory.EnumerateFiles(from, "journal.db*"))
                File.Move(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }

    /// <summary>Simulates kill -9: the host stops without notifying its peers.</summary>
    public async Task Kill()
    {
        KillSwitch.Systems[Port].Abort();
        await Stop();
    }

    public async Task Stop()
    {
        if (_system is not null)
        {
            await _system.Terminate().WaitAsync(WaitTimeout);
            await ReadModels.RegistryShutdown.Current.WaitAsync(WaitTimeout);
        }

        _system = null;
        await SqliteDatabase.WhenClosed(Journal).WaitAsync(WaitTimeout);
    }

    public Task<object> Ask(INodeCommand command) => _commands.Ask<object>(command, WaitTimeout);

    public Task<object> TryJoin(string network, string container, string? ip = null)
    {
        if (Kernel.ResolveSandbox("/run/netns/" + container).Sandbox is null)
            Kernel.AddSandbox("/run/netns/" + container);
        return Ask(TestNode.BuildJoin(network, container, ip: ip));
    }

    public async Task<Prefix> Join(string network, string container, string? ip = null)
    {
        var reply = await TryJoin(network, container, ip);
        Assert.True(reply is EndpointReply, (reply as Refused)?.Reasons[0].ToString());
        var endpoint = ((EndpointReply)reply).Endpoint;
        return View.Networks[endpoint.Network].Blocks.Keys.Single(b => b.Contains(endpoint.Addresses[0].Address));
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        Directory.Delete(_folder, recursive: true);
    }

    private ClusterOptions CreateClusterOptions(HostId host, Config persistence)
    {
        var registry = Database is null ? RegistryJournal.InFile : new(MemberRoles.PostgresRegistry, Database);
        var scheme = Credentials is not null ? "akka.ssl.tcp" : "akka.tcp";

        ImmutableArray<string> roles = [MemberRoles.ProtocolRole(registry.Kind), MemberRoles.Host(host)];
        if ((HasRegistry ?? (Seeds.Length == 0 || Port == Seeds[0])) || IsCandidate)
            roles = roles.Add(MemberRoles.Registry);
        var membership = new MembershipSettings([.. Seeds.Select(s => $"{scheme}://ipvland@127.0.0.1:{s}")], roles)
        {
            IsSingle = Seeds.Length == 0,
            AutoMerge = AutoMerge,
            MaxMembers = MaxMembers,
            KeepsOneVoter = KeepsOneVoter,
            VoterTimeout = VoterTimeout,
            VacancyDelay = TimeSpan.FromSeconds(1),
        };
        var config = ConfigurationFactory
            .ParseString(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $$"""
                    akka.extensions = ["{{typeof(KillSwitch).FullName}}, {{typeof(KillSwitch).Assembly.GetName().Name}}"]
                    akka.remote.dot-netty.tcp.hostname = "127.0.0.1"
                    akka.remote.dot-netty.tcp.port = {{Port}}
                    akka.loglevel = WARNING
                    akka.cluster.seed-node-timeout = 500 ms
                    akka.cluster.allow-weakly-up-members = 200 ms
                    akka.cluster.gossip-interval = {{GossipInterval}}
                    akka.cluster.leader-actions-interval = 100 ms
                    akka.cluster.failure-detector { heartbeat-interval = 500 ms, acceptable-heartbeat-pause = 3 s }
                    akka.cluster.distributed-data.gossip-interval = 500 ms
                    """
                )
            )
            .WithFallback(Credentials is null ? Config.Empty : HoconFiles.ClusterTls)
            .WithFallback(QuietConfig)
            .WithFallback(
                Database is null
                    ? ReplicatedJournal.Config.WithFallback(persistence)
                    : registry.GetPersistenceConfig("", name)
            )
            .WithFallback(IsCandidate ? HoconFiles.ClusterSql : Config.Empty)
            .WithFallback(HoconFiles.Cluster)
            .WithFallback(JournalSerializer.Config)
            .WithFallback(ClusterSerializer.Config)
            .WithFallback(IpvlanClient.Config)
            .WithFallback(DistributedData.DefaultConfig())
            .WithFallback(ClusterSingleton.DefaultConfig());
        return new(config, membership, ServesClients: true) { OpenReplica = ReplicatedJournal.OpenReplica };
    }
}
