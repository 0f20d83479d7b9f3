using System.Diagnostics;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Runs the programs with input beyond each limit, under a cap on their memory and CPU time.</summary>
public sealed class OversizedInputTests : IDisposable
{
    private const int MaxHeapBytes = 256 << 20;
    private const int MaxCpuSeconds = 10;
    private const long HugeBytes = 3L << 30;

    private const string CheckConfig = "ipvland check-config input";
    private const string Import = "ipvland journal import input --data data";
    private const string Apply = "ipvlanctl --socket absent.sock apply -f input";
    private const string ApplyPolicy = "ipvlanctl --socket absent.sock policy apply -f input";
    private const string Cni = "ipvland-cni";
    private const string ExportHeader = """{"format":"ipvlan-journal","version":1}""" + "\n";

    private static readonly Dictionary<string, Case> QuickCases = new()
    {
        ["substitutions"] = new(CheckConfig, () => Substitutions("xxxxxxxxxx"), "limit of 1048576 characters"),
        ["nested blocks"] = new(CheckConfig, () => Repeat(30_000, _ => "a{"), "limit of 255 characters"),
        ["import of zeros"] = new(Import, () => "", "not a supported journal export", HugeBytes),
        ["range sets"] = new(
            Cni,
            () => Network($$""" "ipam":{"ranges":[{{List(n => $$"""[{"subnet":"{{Subnet(n)}}"}]""")}}]} """),
            "ipam.ranges: the list exceeds the limit of 1000"
        ),
    };

    private static readonly Dictionary<string, Case> OtherCases = new()
    {
        ["configuration"] = Huge(CheckConfig),
        ["empty substitutions"] = new(CheckConfig, () => Substitutions("\"\""), "limit of 1048576 characters"),
        ["appends"] = new(CheckConfig, () => Repeat(140_000, _ => "a+=[b]\n"), "limit of 10000 values"),
        ["spaces after a key"] = new(CheckConfig, () => $"a=\nb{new string(' ', 1_000_000)}x", "unknown setting a"),
        ["spaces in a value"] = new(
            CheckConfig,
            () => $"ipvland.host.name=a{new string(' ', 1_000_000)}x",
            "the limit is 4096"
        ),
        ["pools"] = new(
            CheckConfig,
            () => $"ipvland.addresses.pools=\"{Repeat(50_000, _ => "10.0.0.0/8 size 18,")}\"",
            "the limit is 1000"
        ),
        ["certificate"] = HugeForApi("certificate"),
        ["key"] = HugeForApi("key"),
        ["tokens"] = HugeForApi("tokens"),
        ["client CA"] = HugeForApi("client-ca"),
        ["cluster CA"] = Huge(
            "ipvland check-config ipvland.conf",
            "ipvland.host.name = h1\nipvland.security.tls { ca = input, certificate = h1.pem, key = h1.key }"
        ) with
        {
            NeedsCertificate = true,
        },
        ["password"] = Huge(
            "ipvland check-config ipvland.conf",
            "ipvland.registry { journal = postgresql, password-file = input }\n"
                + "ipvland.registry.connection-string = \"Host=/absent;Database=ipvland\""
        ),
        ["new token"] = Huge("ipvland token --file input ops"),
        ["arguments"] = new("ipvland @input", () => "", "'@input'", HugeBytes),
        ["export"] = new(Import, () => ExportHeader, "limit of 1024 MiB", HugeBytes),
        ["export line"] = new(Import, () => ExportHeader, "64 MiB for a line", 900 << 20),
        ["export of blank lines"] = new(Import, () => ExportHeader + new string('\n', 1 << 20), "line 2 is not"),
        ["YAML"] = new(Apply, () => "", "limit of 4194304 bytes", HugeBytes),
        ["YAML nesting"] = new(Apply, () => new string('[', 4_000_000), "more than 32 levels"),
        ["YAML values"] = new(Apply, () => $"x-a: [{Repeat(2_000_000, _ => "a,")}]", "300000 keys and values"),
        ["YAML aliases"] = new(
            Apply,
            () => $"x-a: &a [{Repeat(3500, _ => "'',")}]\nnetworks:\n{Repeat(1000, n => $" n{n}: {{labels: *a}}\n")}",
            "300000 keys and values"
        ),
        ["YAML networks"] = new(
            Apply,
            () => $"services: {{a: {{}}}}\nnetworks:\n{Repeat(40_000, n => $" n{n}: {{driver: bridge}}\n")}",
            "too many networks: 40000"
        ),
        ["YAML errors in a long key"] = new(
            Apply,
            () => $"networks:\n ? {new string('n', 1_000_000)}\n :\n{Repeat(40_000, n => $"  k{n}: a\n")}",
            "more errors"
        ),
        ["YAML keys without rules"] = new(ApplyPolicy, () => Repeat(140_000, n => $"k{n}: a\n"), "no 'allow:'"),
        ["YAML ports for many sources"] = new(
            ApplyPolicy,
            () => $"allow:\n- to: a\n  ports: {new string('0', 3_000_000)}80\n  from: [{Repeat(5000, n => $"n{n},")}]",
            "rules expand to more than 4194304"
        ),
        ["CNI input"] = new(Cni, () => "", "limit of 4 MiB", HugeBytes),
        ["CNI keys"] = new(Cni, () => Network(List(n => $"\"k{n}\":1")), "the limit is 2000"),
        ["CNI string"] = new(Cni, () => Network($"\"mode\":\"{new string('x', 1 << 20)}\""), "the limit is 16384"),
        ["CNI routes"] = new(
            Cni,
            () => Network($$""" "prevResult":{"ips":[{"address":"10.0.0.2/24"}],"routes":[{{List(Route)}}]} """),
            "routes: the list exceeds the limit of 1000"
        ),
        ["CNI addresses"] = new(
            Cni,
            () => Network($$""" "runtimeConfig":{"ips":[{{List(n => $"\"{Subnet(n)}\"")}}]} """),
            "ips: the list exceeds the limit of 32"
        ),
        ["netavark input"] = new($"{Cni} teardown /absent", () => "", "limit of 4 MiB", HugeBytes),
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("limits-").FullName;

    public static TheoryData<string> QuickNames => [.. QuickCases.Keys];

    public static TheoryData<string> OtherNames => [.. OtherCases.Keys];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [MemberData(nameof(QuickNames))]
    public Task Oversized_input_is_refused_within_the_caps(string name) => AssertRefused(QuickCases[name]);

    [Theory]
    [Trait("run", "full")]
    [MemberData(nameof(OtherNames))]
    public Task Every_other_reader_refuses_within_the_caps(string name) => AssertRefused(OtherCases[name]);

    private static Case Huge(string command, string configuration = "") =>
        new(command, () => "", "larger than 1 MiB", HugeBytes) { Configuration = configuration };

    private static Case HugeForApi(string key) =>
        Huge(
            "ipvland check-config ipvland.conf",
            $"ipvland.api.tcp {{ bind = 127.0.0.1, certificate = h1.pem, key = h1.key, client-ca = ca.pem }}\n"
                + $"ipvland.api.tcp.{key} = input"
        ) with
        {
            NeedsCertificate = true,
        };

    private static string Substitutions(string first) =>
        $"a0 = {first}\n{Repeat(12, n => $"a{n + 1} = {Repeat(10, _ => $"${{a{n}}}")}\n")}";

    private static string Network(string members) =>
        $$"""{"cniVersion":"1.1.0","name":"pods","master":"eth0",{{members}}}""";

    private static string Subnet(int number) => $"10.{number >> 8}.{number & 255}.0/24";

    private static string Route(int number) => $$"""{"dst":"{{Subnet(number)}}"}""";

    private static string List(Func<int, string> item) => string.Join(',', Enumerable.Range(0, 60_000).Select(item));

    private static string Repeat(int count, Func<int, string> part) =>
        string.Concat(Enumerable.Range(0, count).Select(part));

    private async Task AssertRefused(Case input)
    {
        var path = Path.Combine(_folder, "input");
        await File.WriteAllTextAsync(path, input.CreateText());
        await File.WriteAllTextAsync(Path.Combine(_folder, "ipvland.conf"), input.Configuration);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        await using (var file = File.OpenWrite(path))
            file.SetLength(Math.Max(file.Length, input.Length));
        if (input.NeedsCertificate)
            Assert.Equal(0, (await Run("ipvland certs --out . h1")).Code);

        var (code, output) = await Run(input.Command);

        Assert.True(
            code is 1 or 2 && output.Contains(input.Error, StringComparison.Ordinal),
            $"exit code {code}: {output[..Math.Min(output.Length, 1000)]}"
        );
    }

    private async Task<(int Code, string Output)> Run(string command)
    {
        var script = $"ulimit -t {MaxCpuSeconds} -c 0; exec \"$0\"{command} <input 2>&1";
        var start = new ProcessStartInfo("bash", ["-c", script, AppContext.BaseDirectory])
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            Environment =
            {
                ["DOTNET_GCHeapHardLimit"] = $"{MaxHeapBytes:x}",
                ["IPVLAND_SOCKET"] = Path.Combine(_folder, "absent.sock"),
                ["CNI_COMMAND"] = command == Cni ? "ADD" : null,
                ["CNI_CONTAINERID"] = "c1",
                ["CNI_NETNS"] = "/absent",
                ["CNI_IFNAME"] = "eth0",
            },
        };
        using var process = Process.Start(start)!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, output);
    }

    /// <param name="Command">Runs with the file <c>input</c> in its directory and on its standard input.</param>
    /// <param name="Length">The size to which zeros extend the file. They take no space on the disk.</param>
    private sealed record Case(string Command, Func<string> CreateText, string Error, long Length = 0)
    {
        /// <summary>The content of <c>ipvland.conf</c>.</summary>
        public string Configuration { get; init; } = "";

        public bool NeedsCertificate { get; init; }
    }
}
