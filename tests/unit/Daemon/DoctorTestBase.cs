using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>A fake file system, kernel and cluster into which each test injects a problem.</summary>
public abstract class DoctorTestBase : IDisposable
{
    protected const string ArpHeader =
        "entries  allocs   destroys hash_grows lookups  hits     res_failed rcv_probes_mcast rcv_probes_ucast "
        + "periodic_gc_runs forced_gc_runs unresolved_discards table_fulls";

    protected string Root { get; } = Directory.CreateTempSubdirectory("ipvland-doctor-").FullName;

    private protected RouteScene Scene { get; } = new();

    private protected MachineFiles Machine => new(Root);

    public void Dispose()
    {
        Directory.Delete(Root, recursive: true);
        GC.SuppressFinalize(this);
    }

    protected IEnumerable<HealthCondition> CheckLinks() =>
        LinkChecks.Check(Scene.View, Scene.Kernel.Observe([]), Machine);

    /// <summary>Builds a cluster of this host, the registry host h2 on the same link, and h3 on another link.</summary>
    protected ReadModels Cluster()
    {
        var models = new ReadModels(new HostViewStore(Scene.View));
        models.Writers.Kernel.Current = models.Kernel.Current with { Observed = Scene.Kernel.Observe([]) };
        models.Writers.Catalogue.Current = Scene.Catalogue with
        {
            Hosts = Scene.Catalogue.Hosts.Add(HostA, new("h1", 1)).Add(HostB, new("h2", 1)),
        };
        models.Writers.Cluster.Current = new(
            [
                new(HostA, "10.0.0.1:4053", "Up", true, false, true),
                new(HostB, "10.0.0.2:4053", "Up", true, true, false),
                new(null, "10.9.0.3:4053", "Up", true, false, false),
            ],
            Registry: "10.0.0.2:4053"
        );
        return models;
    }

    protected DaemonSettings Settings() =>
        DaemonSettings.Read(HoconFiles.Load(null, new Dictionary<string, string>()), Root, null);

    protected TlsFiles Certificates()
    {
        var now = DateTimeOffset.UtcNow;
        using var ca = CertificateFactory.CreateAuthority("ca", now.AddDays(-1), now.AddYears(1));
        using var host = CertificateFactory.Issue(ca, "h1", new("ipvland:host"), now.AddDays(-1), now.AddDays(100));
        var files = new TlsFiles(Root + "/ca.pem", Root + "/h1.pem", Root + "/h1.key");
        File.WriteAllText(files.Authorities, ca.ExportCertificatePem());
        File.WriteAllText(files.Certificate, host.ExportCertificatePem());
        File.WriteAllText(
            files.Key,
            new string(PemEncoding.Write("PRIVATE KEY", host.GetECDsaPrivateKey()!.ExportPkcs8PrivateKey()))
        );
        File.SetUnixFileMode(files.Key, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return files;
    }

    protected static string ArpLine(int entries, int overflows) =>
        $"{entries:x8} 000002dd 000002d2 00000001   000e3f2f 00004f8c 000004bc   00000000         00000000         "
        + $"00000000         00000000       00000000            {overflows:x8}";

    protected void WriteFile(string path, params string[] lines)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Root + path)!);
        File.WriteAllLines(Root + path, lines);
    }

    /// <summary>Runs the table's offline checks with these names on the fake file system.</summary>
    protected List<HealthCondition> RunChecks(params string[] names)
    {
        var checks = HealthChecks.All.Where(c => names.Contains(c.Name) && c.Runs.HasFlag(Runs.Offline)).ToList();
        var run = CheckRunner.Run(checks, new(Settings(), Scene.View) { Files = Machine }, Runs.Offline);
        Assert.True(run.IsCompleted, "the checks are synchronous");
#pragma warning disable VSTHRD002 // The task has completed.
        return [.. run.Result];
#pragma warning restore VSTHRD002
    }

    /// <summary>Asserts that exactly one of the findings that leave their name to the runner has this level.</summary>
    protected static void AssertFinding(
        IEnumerable<HealthCondition> findings,
        string level,
        params string[] fragments
    ) => AssertNamedFinding(findings, "", level, fragments);

    protected static void AssertNamedFinding(
        IEnumerable<HealthCondition> findings,
        string check,
        string level,
        params string[] fragments
    )
    {
        var all = findings.ToList();
        var found = Assert.Single(all, f => f.Check == check && f.Level == level);
        Assert.All(fragments, w => Assert.Contains(w, found.Text + " " + found.Advice, StringComparison.Ordinal));
    }
}
