using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Support;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// The host state that survives node restarts: kernel, containers and journal. The host has 10.0.0.1/24 on eth0.
/// </summary>
internal sealed class TestHost : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-node-").FullName;
    private readonly List<Sandbox> _sandboxes = [];
    private TestNode? _node;

    public TestHost() => Kernel.AddLink("eth0", "10.0.0.1/24", "2001:db8::1/64");

    public FakeKernel Kernel { get; } = new();

    public FakeDhcpServer Dhcp { get; } = new();

    public FakeFilterTables Filters => field ??= new(Kernel);

    /// <summary>The clock for the next node start.</summary>
    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <summary>The journal file identity passed to the node.</summary>
    public string Identity { get; set; } = "the file on the machine";

    /// <summary>The boot ID for the next node start.</summary>
    public string BootId { get; set; } = FakeKernel.BootId;

    /// <summary>The default route's link for the next node start, or null if there is no default route.</summary>
    public string? DefaultLink { get; set; }

    /// <summary>Whether the registry is unreachable after the next node start.</summary>
    public bool IsRegistryUnreachable { get; set; }

    public string Journal => Path.Combine(_folder, "journal.db");

    public IReadOnlyList<Sandbox> Sandboxes => _sandboxes;

    /// <param name="inode">The namespace's inode number, to simulate reuse.</param>
    /// <returns>The <c>ip netns</c> name of the new container's namespace.</returns>
    public string Container(string name, ulong? inode = null)
    {
        _sandboxes.Add(Kernel.AddSandbox("/run/netns/" + name, inode));
        return name;
    }

    public void EndContainer(string name) => Kernel.RemoveSandbox("/run/netns/" + name);

    /// <param name="load">Runs before the actors start.</param>
    public async Task<TestNode> Start(Action<NodeContext>? load = null)
    {
        await Stop();
        return _node = await TestNode.Start(this, load);
    }

    /// <summary>Simulates kill -9. Unjournaled state is lost and the kernel is unchanged.</summary>
    public async Task Stop()
    {
        if (_node is null)
            return;
        await _node.Stop();
        await _node.Context.ReadModels.RegistryShutdown.Current.WaitAsync(TimeSpan.FromSeconds(20));
        _node = null;
        await SqliteDatabase.WhenClosed(Journal).WaitAsync(TimeSpan.FromSeconds(20));
    }

    /// <summary>Stops the node and deletes its journal.</summary>
    public async Task LoseJournal()
    {
        await Stop();
        foreach (var file in Directory.EnumerateFiles(_folder, "journal.db*"))
            File.Delete(file);
    }

    /// <summary>Backs up the journal and returns the path of the copy.</summary>
    public string Backup()
    {
        var file = Path.Combine(_folder, $"backup-{Guid.NewGuid():N}.db");
        SqliteJournalFile.Backup(Journal, file);
        return file;
    }

    /// <summary>Stops the node and replaces its journal with a backup file, as an operator would.</summary>
    public async Task Restore(string backup)
    {
        await LoseJournal();
        File.Copy(backup, Journal);
        Identity = backup;
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        Directory.Delete(_folder, recursive: true);
    }
}
