using System.Diagnostics;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink;
using Xunit;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Tests.Unit.Netlink;

/// <summary>Runs in a private network namespace.</summary>
[Trait("run", "ci")]
public class VanishingLinkTests
{
    private const int Rounds = 10;
    private static readonly NetworkId Network = NetworkId.Parse(new string('a', 32));

    [NamespaceFact]
    public void Namespace_is_not_reported_as_gone_when_links_are_deleted_during_a_scan()
    {
        var scans = InNewNamespace(() =>
        {
            using var kernel = new LinuxKernel();
            using var other = new LinuxKernel(asMacvlan: true);
            var sandbox = kernel
                .ResolveSandbox($"/proc/{new DirectoryInfo("/proc/thread-self").LinkTarget}/ns/net")
                .Sandbox!;

            var changes = new Thread(() => ChurnLinks(other, sandbox));
            changes.Start();
            var observations = new List<ObservedSandbox>();
            while (changes.IsAlive)
                observations.Add(kernel.ObserveSandbox(sandbox));
            changes.Join();
            return observations;
        });

        Assert.NotNull(scans);
        Assert.True(scans.Exists(l => !l.Slaves.IsEmpty), "no scan observed an ipvlan link");
        Assert.DoesNotContain(scans, l => !l.Exists);
    }

    private static void ChurnLinks(LinuxKernel kernel, Sandbox sandbox)
    {
        List<Slave> slaves =
        [
            .. Enumerable
                .Range(1, 8)
                .Select(n => new Slave(
                    Network,
                    EndpointId.Parse(new string((char)('0' + n), 32)),
                    sandbox,
                    LinkName.Parse($"gone{n}"),
                    LinkName.Parse("veth0"),
                    new LinkType.Ipvlan(IpvlanMode.L2, IpvlanFlag.Bridge),
                    null,
                    [InterfaceAddress.Parse($"10.1.0.{n}/24")],
                    []
                )),
        ];
        for (var round = 0; round < Rounds; round++)
        {
            kernel.Apply([.. slaves.Select(s => new PlugSlave(s))]);
            foreach (var slave in slaves)
                kernel.Apply([new UnplugSlave(slave.Network, slave.Endpoint, sandbox)]);
        }
    }

    /// <summary>
    /// Runs the work on a thread with a new namespace, which is destroyed when the thread exits. Returns null if the
    /// namespace or its parent link cannot be created.
    /// </summary>
    private static T? InNewNamespace<T>(Func<T> work)
        where T : class
    {
        T? result = null;
        Exception? error = null;
        var thread = new Thread(() =>
        {
            try
            {
                result = unshare(CLONE_NEWNET) == 0 && TryCreateParent() ? work() : null;
            }
            catch (Exception e)
            {
                error = e;
            }
        });
        thread.Start();
        thread.Join();
        return error is null ? result : throw new InvalidOperationException(error.Message, error);
    }

    /// <summary>Creates the parent link. The child process inherits the calling thread's namespace.</summary>
    private static bool TryCreateParent()
    {
        const string Tool = "/usr/sbin/ip";
        if (!File.Exists(Tool))
            return false;
        using var process = Process.Start(Tool, "link add veth0 type veth peer name veth1");
        process.WaitForExit();
        return process.ExitCode == 0;
    }

    private sealed class NamespaceFactAttribute : FactAttribute
    {
        public NamespaceFactAttribute() =>
            Skip = InNewNamespace(() => "") is null ? "requires root, iproute2 and veth links" : null;
    }
}
