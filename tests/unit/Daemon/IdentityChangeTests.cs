using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Identity;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Sqlite;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class IdentityChangeTests : IAsyncLifetime
{
    private static readonly MachineFacts Original = new("product", "id", "directory");
    private static readonly MachineFacts Clone = Original with { Product = "other" };

    private readonly string _data = Directory.CreateTempSubdirectory("ipvland-identity-").FullName;
    private readonly List<string> _warnings = [];

    private string Journal => Path.Combine(_data, "journal.db");

    private IdentityChange Change => new(_data, _warnings.Add);

    private HostId? Host => HostJournal.LoadView(Journal).Host.Id;

    public async Task InitializeAsync()
    {
        await SuccessorJournal.Install(Journal, At(), keepsNetworks: false);
        await Change.Apply(Original);
    }

    public Task DisposeAsync()
    {
        Directory.Delete(_data, recursive: true);
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData("p m d", "p m moved", false)]
    [InlineData("p m d", "other m d", true)]
    [InlineData("p m d", "p other copied", true)]
    [InlineData("p m d", "p transient d", false)]
    [InlineData(" m d", " other d", true)]
    [InlineData("p m d", " m d", false)]
    [InlineData("p  d", "p m moved", false)]
    public void Only_a_changed_ID_proves_another_machine(string before, string now, bool isOther)
    {
        Assert.Equal(isOther, Parse(before).IsOtherMachineThan(Parse(now)));

        static MachineFacts Parse(string text) => new(text.Split(' ')[0], text.Split(' ')[1], text.Split(' ')[2]);
    }

    [Fact]
    public void Transient_machine_id_is_ignored_until_it_is_committed()
    {
        var (transient, committed) = (Path.Combine(_data, "run"), Path.Combine(_data, "etc"));
        File.WriteAllText(transient, "id");
        File.Copy(transient, committed);
        Assert.Null(MachineIdentity.ReadPermanentMachineId(transient, transient));
        Assert.Equal("id", MachineIdentity.ReadPermanentMachineId(committed, transient));
    }

    [Fact]
    public async Task Clone_gets_one_new_ID_and_does_not_use_the_original_key()
    {
        var store = new EnrolmentStore(_data);
        store.LoadOrCreateKey().Dispose();
        await Change.Apply(Original with { Directory = "moved" });
        Assert.Equal(HostA, Host);

        await Change.Apply(Clone);
        var renewed = Host;
        await Change.Apply(Clone);

        Assert.NotEqual(HostA, renewed);
        Assert.Equal(renewed, Host);
        Assert.False(File.Exists(store.KeyPath));
        Assert.Equal(HostA, HostJournal.LoadView(Directory.GetFiles(_data, "*.before-restore-*").Min()!).Host.Id);
    }

    [Fact]
    public async Task Retired_host_is_fenced_until_it_enrols_even_if_the_change_was_interrupted()
    {
        new EnrolmentStore(_data).Save(new("h1", "127.0.0.1", "lo", IsFounder: true, [], []));
        Change.End(HostJournal.LoadView(Journal), IpvlanActors.Runtime.IdentityEnd.Retired, "h1");
        using (var running = SqliteDatabase.Open(Journal))
        {
            await running.WhenReady();
            await Assert.ThrowsAsync<DatabaseInUseException>(() => Change.Apply(Original));
        }

        await SqliteDatabase.WhenClosed(Journal);
        await Change.Apply(Original);

        Assert.NotEqual(HostA, Host);
        var settings = DaemonSettings.Read(SettingValues.Defaults, _data, null);
        Assert.Contains("cluster token create", EnrolmentMonitor.GetFence(settings)?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Copy_records_the_name_of_its_original_even_if_its_journal_lists_no_hosts()
    {
        var view = HostJournal.LoadView(Journal);
        Assert.Null(view.Host.Cluster);

        Change.End(view, IpvlanActors.Runtime.IdentityEnd.Duplicated, "h2");
        await Change.Apply(Original);

        Assert.Equal("h2", IdentityRecord.Read(_data)!.CopyOf);
    }

    [Fact]
    public async Task Missing_or_damaged_record_keeps_the_identity()
    {
        var file = Path.Combine(_data, IdentityRecord.FileName);
        File.Delete(file);
        await Change.Apply(Clone);
        await File.WriteAllTextAsync(file, "{");
        await Change.Apply(Original);

        Assert.Equal(HostA, Host);
        Assert.Contains("cannot be read", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(9, 1, 1, 1, false, true)] // Promoting a retired host does not help it.
    [InlineData(1, 1, 2, 1, true, true)]
    [InlineData(2, 1, 1, 1, true, false)]
    [InlineData(9, 1, 1, 2, true, true)]
    [InlineData(1, 2, 9, 1, true, false)]
    public void Only_one_side_yields_if_both_have_retired_each_other(
        int ownTerm,
        int ownHosts,
        int peerTerm,
        int peerHosts,
        bool isMutual,
        bool accepts
    )
    {
        Assert.Equal(
            accepts,
            RetirementRules.Accepts(Report(HostA, ownTerm, ownHosts), Report(HostB, peerTerm, peerHosts), isMutual)
        );

        static MembershipReport Report(HostId host, int term, int hosts) =>
            new(host, default, term, 0) { KnownHosts = [.. Enumerable.Repeat(host, hosts)] };
    }
}
