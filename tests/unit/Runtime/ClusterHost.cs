using System.Collections.Immutable;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>The test kit's host, with TLS, PostgreSQL, cluster settings and access to its journal file.</summary>
/// <param name="seeds">The ports of the seed hosts. The first seed runs the registry.</param>
internal sealed class ClusterHost(string name, string address, int port, params int[] seeds)
    : SimulatedHost(name, address, port, seeds)
{
    /// <summary>The TLS setup for cluster connections, or null for plaintext.</summary>
    public Func<ActorSystemSetup>? Credentials { get; init; }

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

    /// <summary>An earlier version to advertise from the next start, or null.</summary>
    public string? PretendedVersion { get; set; }

    public bool KeepsOneVoter { get; set; }

    public bool IsExcludedFromVoting { get; set; }

    public TimeSpan VoterTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <inheritdoc cref="NodeContext.RetiredEndpoints"/>
    public ImmutableHashSet<EndpointId> RetiredEndpoints { get; set; } = [];

    /// <summary>The node object that the daemon would use.</summary>
    public Node Node => new(HostSystem!, Context, Commands, Incarnation);

    protected override ActorSystem ClusterSystem => KillSwitch.Systems[Port];

    private RegistryJournal Registry =>
        Database is null ? RegistryJournal.InFile : new(MemberRoles.PostgresRegistry, Database);

    /// <summary>Copies another host's journal to this host. Call before the first start.</summary>
    public void CopyJournalFrom(ClusterHost other) => SqliteJournalFile.Backup(other.Journal, Journal);

    public string Backup()
    {
        var file = Path.Combine(Folder, $"backup-{Guid.NewGuid():N}.db");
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
        var savedFolder = Directory.CreateDirectory(Path.Combine(Folder, Guid.NewGuid().ToString("N"))).FullName;
        Move(Folder, savedFolder);
        return () =>
        {
            foreach (var file in Directory.EnumerateFiles(Folder, "journal.db*"))
                File.Delete(file);
            Move(savedFolder, Folder);
        };

        static void Move(string from, string to)
        {
            foreach (var file in Directory.EnumerateFiles(from, "journal.db*"))
                File.Move(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }

    public Task<object> Ask(INodeCommand command) => Commands.Ask<object>(command, WaitTimeout);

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

    protected override NodeContext CreateContext(HostView view)
    {
        var context = base.CreateContext(view) with
        {
            RetiredEndpoints = RetiredEndpoints,
            IsExcludedFromVoting = IsExcludedFromVoting,
        };
        return Database is null
            ? context
            : context with
            {
                FindNetworks = _ => Task.FromResult<ImmutableArray<NetworkId>>([]),
            };
    }

    protected override NodeMachine CreateMachine()
    {
        var monitor = RegistryJournal.CreateMonitor(Context);
        return base.CreateMachine() with
        {
            OpenKernel = () => new KernelGate(Kernel).Open(),
            ClusterSetup = () => (Credentials?.Invoke() ?? ActorSystemSetup.Empty).And(monitor),
            RegistryStore = IsCandidate ? Registry.Identify : null,
            DirectoryFolder = $"{Journal}.endpoints",
            OpenRegistryHistory = () => Registry.OpenHistory(Journal),
        };
    }

    protected override MembershipSettings CreateMembership()
    {
        var scheme = Credentials is not null ? "akka.ssl.tcp" : "akka.tcp";
        ImmutableArray<string> roles = [MemberRoles.ProtocolRole(Registry.Kind), MemberRoles.Host(Context.Host)];
        if ((HasRegistry ?? (Seeds.Length == 0 || Port == Seeds[0])) || IsCandidate)
            roles = roles.Add(MemberRoles.Registry);
        if (PretendedVersion is not null)
            roles = roles.Add($"version-{PretendedVersion}"); // Hosts read the first such role in sorted order.
        return new([.. Seeds.Select(s => $"{scheme}://ipvland@127.0.0.1:{s}")], roles)
        {
            IsSingle = Seeds.Length == 0,
            AutoMerge = AutoMerge,
            MaxMembers = MaxMembers,
            KeepsOneVoter = KeepsOneVoter,
            VoterTimeout = VoterTimeout,
            VacancyDelay = TimeSpan.FromSeconds(1),
        };
    }

    protected override Config CreateRegistryConfig() =>
        (Database is null ? base.CreateRegistryConfig() : Registry.GetPersistenceConfig("", Name)).WithFallback(
            IsCandidate ? HoconFiles.ClusterSql : Config.Empty
        );

    protected override Config CreateClusterConfig() =>
        ConfigurationFactory
            .ParseString(
                $"""
                akka.extensions = ["{typeof(KillSwitch).FullName}, {typeof(KillSwitch).Assembly.GetName().Name}"]
                akka.loglevel = WARNING
                """
            )
            .WithFallback(Credentials is null ? Config.Empty : HoconFiles.ClusterTls)
            .WithFallback(base.CreateClusterConfig());
}
