using System.Diagnostics;
using System.Text.Json;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink;
using IpvlanActors.Netlink.Namespaces;
using Xunit;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Tests.Lab.Kernel;

/// <summary>
/// An isolated host for one test: a new network namespace with a veth <c>eth0</c> (10.0.0.1/24, 2001:db8::1/64) and a
/// <see cref="LinuxKernel"/> bound to it. Disposing it also deletes its container namespaces.
/// </summary>
internal sealed class KernelHost : IDisposable
{
    public static readonly LinkName Eth0 = LinkName.Parse("eth0");
    public static readonly NetworkId Network = NetworkId.Parse(new string('a', 32));

    private static int _number;

    private readonly string _name = $"h{Environment.ProcessId}-{Interlocked.Increment(ref _number)}";
    private readonly List<string> _namespaces = [];

    public KernelHost()
    {
        AddNamespace(_name);
        // An automatic link-local address would cause a netlink notification a second later, when DAD completes.
        const string Setup = """
            link add eth0 type veth peer name peer0
            link set eth0 addrgenmode none
            link set peer0 addrgenmode none
            link set peer0 up
            link set eth0 up
            addr add 10.0.0.1/24 dev eth0
            addr add 2001:db8::1/64 dev eth0 nodad
            """;
        Run($"-n {_name} -batch -", Setup + "\n");
        Kernel = RunInNamespace($"/run/netns/{_name}", () => new LinuxKernel());
    }

    public LinuxKernel Kernel { get; }

    public string Path => $"/run/netns/{_name}";

    public KernelFault? Apply(KernelOp op) => Kernel.Apply([op])[0];

    public void ApplyChecked(params KernelOp[] ops) => Assert.All(Kernel.Apply(ops), fault => Assert.Null(fault?.Text));

    public Sandbox AddSandbox(string name)
    {
        var unique = $"{_name}-{name}";
        AddNamespace(unique);
        return ResolveSandbox($"/run/netns/{unique}");
    }

    public Sandbox ResolveSandbox(string path)
    {
        var (sandbox, fault) = Kernel.ResolveSandbox(path);
        Assert.Null(fault?.Text);
        return sandbox!;
    }

    public void RemoveSandbox(Sandbox sandbox)
    {
        Run($"netns del {KernelText.GetNamespaceName(sandbox)}");
        _namespaces.Remove(KernelText.GetNamespaceName(sandbox));
    }

    /// <summary>Runs <c>ip</c> in this host or in a sandbox and returns its output.</summary>
    public string Ip(string arguments, Sandbox? sandbox = null) =>
        Run($"-n {(sandbox is null ? _name : KernelText.GetNamespaceName(sandbox))} {arguments}");

    /// <summary>Runs <c>tc</c> in this host.</summary>
    public string Tc(string arguments)
    {
        Assert.True(TryTc(arguments, out var output), $"tc {arguments}: {output}");
        return output;
    }

    /// <param name="output">The combined stdout and stderr.</param>
    public bool TryTc(string arguments, out string output)
    {
        using var process = Start($"-n {_name} {arguments}", "tc");
        output = process.StandardOutput.ReadToEnd();
        output += process.StandardError.ReadToEnd(); // Cannot deadlock: stderr fits in the pipe buffer.
        process.WaitForExit();
        return process.ExitCode == 0;
    }

    public JsonElement[] IpJson(string arguments, Sandbox? sandbox = null)
    {
        var text = Ip($"-d -j {arguments}", sandbox);
        using var json = JsonDocument.Parse(text.Length == 0 ? "[]" : text);
        // iproute2 6.1 prints an empty object for what it filters out
        return [.. json.RootElement.EnumerateArray().Where(e => e.EnumerateObject().Any()).Select(e => e.Clone())];
    }

    /// <summary>Returns the names of the links in a sandbox or the host, excluding lo.</summary>
    public string[] GetLinkNames(Sandbox? sandbox = null) =>
        [
            .. IpJson("link show", sandbox)
                .Select(l => l.GetProperty("ifname").GetString()!)
                .Where(n => n != "lo")
                .Order(),
        ];

    public JsonElement Link(string name, Sandbox? sandbox = null) =>
        Assert.Single(IpJson($"link show dev {name}", sandbox));

    public static Slave Slave(char endpoint, Sandbox sandbox, params string[] addresses)
    {
        var parsed = addresses.Select(InterfaceAddress.Parse).ToArray();
        return new(
            Network,
            EndpointId.Parse(new string(endpoint, 32)),
            sandbox,
            Eth0,
            Eth0,
            new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge),
            null,
            [.. parsed],
            [.. parsed.Select(a => Route.Default(a.Address.Family, null, Eth0))]
        );
    }

    public static VlanId Vlan(int id) =>
        VlanId.TryCreate(id, out var vlan) ? vlan : throw new ArgumentOutOfRangeException(nameof(id));

    /// <summary>Runs work on a temporary thread inside a network namespace.</summary>
    public static T RunInNamespace<T>(string path, Func<T> work)
    {
        T? result = default;
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                using var netns = NetworkNamespace.Open(path);
                Assert.Equal(0, setns(netns.Fd, CLONE_NEWNET));
                result = work();
            }
            catch (Exception e)
            {
                failure = e;
            }
        });
        thread.Start();
        thread.Join();
        return failure is null
            ? result!
            : throw new InvalidOperationException($"In {path}: {failure.Message}", failure);
    }

    public void Dispose()
    {
        Kernel.Dispose();
        foreach (var name in _namespaces)
            Start($"netns del {name}").WaitForExit();
    }

    private void AddNamespace(string name)
    {
        Run($"netns add {name}");
        _namespaces.Add(name);
    }

    private static string Run(string arguments, string input = "")
    {
        using var process = Start(arguments);
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        var output = process.StandardOutput.ReadToEnd();
        var error = process.StandardError.ReadToEnd(); // Cannot deadlock: stderr fits in the pipe buffer.
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"ip {arguments}: {error}");
    }

    private static Process Start(string arguments, string program = "ip") =>
        Process.Start(
            new ProcessStartInfo(program, arguments)
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
}
