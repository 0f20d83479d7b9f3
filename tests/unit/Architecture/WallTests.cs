using System.Reflection;
using System.Text.RegularExpressions;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>Enforces architectural boundaries. A failure means that code is in the wrong project or folder.</summary>
public class WallTests
{
    private static readonly Assembly Domain = typeof(IDecider<,,>).Assembly;

    private static readonly string[] ClosedHierarchies =
    [
        "EndpointEvent",
        "HostEvent",
        "HostNetworkEvent",
        "NetworkEvent",
        "RegistryEvent",
        "EndpointCommand",
        "HostCommand",
        "HostNetworkCommand",
        "NetworkCommand",
        "RegistryCommand",
        "KernelOp",
    ];

    [Fact]
    public void The_domain_references_nothing_but_the_base_class_library() =>
        Assert.All(GetReferences("Domain"), name => Assert.StartsWith("System.", name, StringComparison.Ordinal));

    /// <summary>
    /// A domain folder may depend only on the folders listed before it. The first two are imported by every file.
    /// <see cref="FeatureWallTests"/> covers the folders of features.
    /// </summary>
    [Fact]
    public void Domain_folders_have_no_dependency_cycles()
    {
        string[] order =
        [
            "Addressing",
            "Deciding",
            "Listings",
            "Feeds",
            "Networks",
            "Kernel",
            "Endpoints",
            "Registry",
            "History",
            "Ipam",
            "Clustering",
            "Hosts",
            "Recovery",
            "Reconciling",
            "Routes",
            "Tracing",
        ];
        var sources = Path.Combine(Repository.Root, "actors", "domain");
        var folders = Directory.GetDirectories(sources).Select(f => Path.GetFileName(f)!).Except(["bin", "obj"]);
        Assert.Equal(order.Order(), folders.Except(FeatureWallTests.Folders).Order());
        foreach (var (index, folder) in order.Index())
        {
            foreach (var file in Directory.GetFiles(Path.Combine(sources, folder), "*.cs"))
            {
                var source = File.ReadAllText(file);
                Assert.All(order[(index + 1)..], later =>
                    Assert.DoesNotContain($"IpvlanActors.Domain.{later};", source, StringComparison.Ordinal)
                );
            }
        }
    }

    /// <summary>
    /// A runtime folder may depend only on the folders in its own layer and in earlier layers. A subfolder that is
    /// not listed belongs to its parent's layer.
    /// </summary>
    [Fact]
    public void Runtime_folders_have_no_dependency_cycles()
    {
        string[][] layers =
        [
            ["Telemetry"],
            ["", "State"],
            ["EventSourcing"],
            ["Clustering.Protocol", "Clustering.Compatibility"],
            ["Health", "Watching", "Directory"],
            ["Kernel"],
            ["Routes", "Tracing"],
            ["Endpoints"],
            ["Networks"],
            ["Clustering.Replication"],
            ["Clustering.Membership"],
            ["Clustering.Registry"],
            ["Clustering.Voting"],
            ["Clustering.Connection", "Clustering.Merge"],
            ["History"],
            ["Commands", "Clients"],
            ["Hosting"],
        ];
        var sources = Path.Combine(Repository.Root, "actors", "runtime");
        var folders = Repository
            .Files("*.cs")
            .Where(f => f.StartsWith(sources + "/", StringComparison.Ordinal))
            .ToLookup(f => Path.GetDirectoryName(Path.GetRelativePath(sources, f))!.Replace('/', '.'))
            .ExceptBy(FeatureWallTests.Folders, folder => folder.Key)
            .ToList();
        Assert.All(folders, folder => Assert.True(GetLayer(folder.Key) >= 0, $"{folder.Key} is in no layer"));

        // Also detect qualified names such as Watching.Cursor, which need no using directive.
        var types = typeof(NodeContext)
            .Assembly.GetTypes()
            .Where(t => !t.IsNested)
            .ToLookup(t => t.Namespace, t => t.Name);
        Assert.Empty(
            from folder in folders
            from file in folder
            let code = Regex.Replace(File.ReadAllText(file), "//.*", "")
            from later in layers.Skip(GetLayer(folder.Key) + 1).SelectMany(layer => layer)
            where later != ""
            from use in Regex.Matches(code, $@"Runtime\.{later}\b|(?<![\w.]){later.Split('.')[^1]}\.(\w+)")
            where !use.Groups[1].Success || types[$"IpvlanActors.Runtime.{later}"].Contains(use.Groups[1].Value)
            select $"{Path.GetFileName(file)} uses {use.Value}"
        );

        int GetLayer(string folder) =>
            Array.FindIndex(layers, layer =>
                layer.Any(name => folder == name || folder.StartsWith(name + ".", StringComparison.Ordinal))
            );
    }

    /// <summary>The netlink transport must not use the code for link, address or route messages.</summary>
    [Theory]
    [InlineData("Sockets")]
    [InlineData("Wire")]
    public void Netlink_socket_layer_does_not_depend_on_message_types(string folder)
    {
        var netlink = Path.Combine(Repository.Root, "host", "netlink");
        string[] transportFolders = ["Sockets", "Wire", "Uapi"];
        var sourceFiles = Repository
            .Files("*.cs")
            .Select(f => Path.GetRelativePath(netlink, f))
            .Where(f => f[0] != '.');
        var messageFolders = sourceFiles
            .Select(f => f.Split('/'))
            .Where(f => f.Length > 1)
            .Select(f => f[0])
            .Except(transportFolders)
            .ToList();
        Assert.Contains("Routes", messageFolders);
        foreach (var file in Directory.GetFiles(Path.Combine(netlink, folder), "*.cs"))
        {
            var source = File.ReadAllText(file);
            Assert.All(messageFolders, kind =>
                Assert.DoesNotContain($"IpvlanActors.Netlink.{kind};", source, StringComparison.Ordinal)
            );
        }
    }

    [Fact]
    public void Runtime_journal_netlink_and_client_projects_have_no_forbidden_references()
    {
        AssertNoReferences(
            "Runtime",
            "IpvlanActors.Journal",
            "IpvlanActors.Sqlite",
            "IpvlanActors.Netlink",
            "Tmds.LibC",
            "Microsoft.Data.Sqlite",
            "SQLitePCLRaw"
        );
        AssertNoReferences(
            "Journal",
            "IpvlanActors.Runtime",
            "IpvlanActors.Netlink",
            "IpvlanActors.Client",
            "Tmds.LibC"
        );
        AssertNoReferences(
            "Netlink",
            "Akka",
            "IpvlanActors.Runtime",
            "IpvlanActors.Journal",
            "IpvlanActors.Sqlite",
            "IpvlanActors.Client"
        );
        AssertNoReferences("Sqlite", "IpvlanActors");
        AssertNoReferences("Postgres", "IpvlanActors");
        AssertOnlyReferences("Client", "System", "Akka", "Google.Protobuf");
    }

    [Fact]
    public void Only_the_PostgreSQL_project_references_Npgsql()
    {
        foreach (
            var name in (string[])["ipvland", "IpvlanActors.Journal", "IpvlanActors.Runtime", "IpvlanActors.Sqlite"]
        )
        {
            Assert.DoesNotContain(Assembly.Load(name).GetReferencedAssemblies(), a => a.Name == "Npgsql");
        }
    }

    [Fact]
    public void Only_the_netlink_project_contains_unsafe_code()
    {
        // The CNI and CLI projects allow unsafe blocks only for the code that LibraryImport generates.
        Assert.Equal(
            ["IpvlanActors.Cni.csproj", "IpvlanActors.Ctl.csproj", "IpvlanActors.Netlink.csproj"],
            Repository
                .Files("*.csproj")
                .Where(f => File.ReadAllText(f).Contains("<AllowUnsafeBlocks>true", StringComparison.Ordinal))
                .Select(f => Path.GetFileName(f))
                .Order()
        );
        Assert.All(
            Repository
                .Files("*.cs")
                .Where(f =>
                    File.ReadLines(f)
                        .Any(l =>
                            l.Contains(" unsafe ", StringComparison.Ordinal)
                            && !l.Contains("//", StringComparison.Ordinal)
                            && !l.Contains('"', StringComparison.Ordinal)
                        )
                ),
            f =>
                Assert.True(
                    f.Contains("/host/netlink/", StringComparison.Ordinal)
                        || f.Contains("/tests/", StringComparison.Ordinal),
                    f
                )
        );
    }

    [Fact]
    public void Event_command_and_kernel_operation_types_cannot_be_subclassed_by_other_assemblies()
    {
        Assert.Equal(ClosedHierarchies.Order(), Domain.GetTypes().Where(IsHierarchyRoot).Select(t => t.Name).Order());
        foreach (var family in Domain.GetTypes().Where(IsHierarchyRoot))
        {
            Assert.All(
                family
                    .GetConstructors(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public)
                    .Where(c => !IsCopyConstructor(c)),
                c => Assert.True(c.IsPrivate || c.IsFamilyAndAssembly, $"{family.Name} allows external subclasses")
            );
            var cases = Domain.GetTypes().Where(t => t.BaseType == family).ToList();
            Assert.NotEmpty(cases);
            Assert.All(cases, t => Assert.True(t.IsSealed, t.Name));
        }
    }

    [Fact]
    public void Every_IDecider_implementation_is_sealed_and_has_no_public_constructor()
    {
        var deciders = Domain
            .GetTypes()
            .Where(t =>
                t.GetInterfaces().Any(i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IDecider<,,>))
            )
            .ToList();
        Assert.Equal(5, deciders.Count);
        Assert.All(deciders, d => Assert.True(d.IsSealed && d.GetConstructors().Length == 0, d.Name));
    }

    [Fact]
    public void Every_project_is_in_the_solution()
    {
        var solution = File.ReadAllText(Path.Combine(Repository.Root, "IpvlanActors.sln")).Replace('\\', '/');
        var sample = Repository.Files("*.csproj", "actors/sample"); // built from the packages, by tests/sample/run
        Assert.All(Repository.Files("*.csproj").Except(sample), f =>
            Assert.Contains($"\"{Path.GetRelativePath(Repository.Root, f)}\"", solution, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Refusal_codes_are_unique_and_in_kebab_case()
    {
        var codes = typeof(RefusalCodes).GetFields().Select(f => (string)f.GetRawConstantValue()!).ToList();
        Assert.Equal(codes.Count, codes.Distinct().Count());
        Assert.All(codes, c => Assert.Matches("^[a-z]+(-[a-z]+)*$", c));
    }

    private static bool IsHierarchyRoot(Type t) =>
        t.IsAbstract
        && !t.IsSealed
        && t.IsClass
        && (
            t.Name.EndsWith("Event", StringComparison.Ordinal)
            || t.Name.EndsWith("Command", StringComparison.Ordinal)
            || t.Name == "KernelOp"
        );

    // Copy constructors are exempt: C# requires them to be protected, and they need an existing instance.
    private static bool IsCopyConstructor(ConstructorInfo c) =>
        c.GetParameters() is [var only] && only.ParameterType == c.DeclaringType;

    private static void AssertNoReferences(string project, params string[] names) =>
        Assert.All(
            GetReferences(project).Where(r => r != "IpvlanActors.Domain" || names.Contains("IpvlanActors.Domain")),
            r => Assert.DoesNotContain(names, n => r == n || r.StartsWith(n + ".", StringComparison.Ordinal))
        );

    private static void AssertOnlyReferences(string project, params string[] names) =>
        Assert.All(GetReferences(project), r =>
            Assert.Contains(names, n => r == n || r.StartsWith(n + ".", StringComparison.Ordinal))
        );

    private static IEnumerable<string> GetReferences(string project) =>
        Assembly.Load($"IpvlanActors.{project}").GetReferencedAssemblies().Select(a => a.Name!);
}
