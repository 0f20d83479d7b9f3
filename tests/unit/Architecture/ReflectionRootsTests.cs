using System.Reflection;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Cluster;
using Akka.Dispatch;
using Akka.Event;
using Akka.Persistence;
using Akka.Remote;
using Akka.Remote.Transport;
using Akka.Serialization;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>
/// Generates ReflectionRoots.xml. The compiler removes unreachable code, so a type that is missing from that file would
/// fail only in the native daemon.
/// </summary>
public sealed partial class ReflectionRootsTests
{
    private const string Header = """
        <!-- The types that Akka finds by name or creates by reflection. ReflectionRootsTests generates this file. -->
        <linker>
        """;

    private static readonly Type[] CreatedByAkka =
    [
        typeof(ActorBase),
        typeof(AkkaException), // These arrive from other hosts.
        typeof(Serializer),
        typeof(Transport),
        typeof(IScheduler),
        typeof(IExtensionId),
        typeof(IIndirectActorProducer),
        typeof(IActorRefProvider),
        typeof(IDowningProvider),
        typeof(ILogMessageFormatter),
        typeof(IStashOverflowStrategyConfigurator),
        typeof(MinimalLogger),
        typeof(MessageDispatcherConfigurator),
        typeof(SupervisorStrategyConfigurator),
        typeof(MailboxType),
        typeof(FailureDetector),
    ];

    /// <summary>The compiler removes unused interfaces from a type, but Akka selects mailboxes by these.</summary>
    private static readonly Type[] ReadByAkka = [typeof(IProducesMessageQueue<>), typeof(IRequiresMessageQueue<>)];

    /// <summary>Prefixes of the types that the daemon never creates or looks up. They would enlarge it.</summary>
    private static readonly string[] Unused =
    [
        "Akka.IO.",
        "Akka.Delivery.Internal.",
        "Akka.Persistence.Delivery.",
        "Akka.Remote.Transport.DotNetty.",
        "Akka.Remote.Transport.TestTransport",
    ];

    /// <summary>The client library's types that only a service creates.</summary>
    private static readonly string[] OnlyInServices = ["ClientActor", "DisconnectActor", "IpvlanMessageSerializer"];

    [Fact]
    public void Every_type_that_Akka_creates_by_reflection_is_listed()
    {
        var assemblies = LoadWithReferences(Assembly.Load("ipvland")).Distinct().ToList();
        var created = assemblies
            .SelectMany(assembly => assembly.GetTypes())
            .Where(type => !type.IsAbstract && CreatedByAkka.Any(type.IsAssignableTo))
            .Where(type => !OnlyInServices.Contains(type.Name));
        var roots = created
            .Concat(assemblies.SelectMany(FindConfiguredNames).SelectMany(_ => assemblies, (n, a) => a.GetType(n)))
            .OfType<Type>()
            .Concat(ReadByAkka)
            .Where(type => !Unused.Any(start => type.FullName!.StartsWith(start, StringComparison.Ordinal)))
            .Distinct()
            .GroupBy(type => type.Assembly.GetName().Name!)
            .OrderBy(group => group.Key, StringComparer.Ordinal);

        Repository.AssertGeneratedFile(
            "host/daemon/ReflectionRoots.xml",
            string.Join('\n', [Header, .. roots.SelectMany(FormatAssembly), "</linker>\n"])
        );
    }

    private static IEnumerable<Assembly> LoadWithReferences(Assembly assembly) =>
        assembly
            .GetReferencedAssemblies()
            .Where(name => name.Name!.Split('.')[0] is "Akka" or "IpvlanActors")
            .Select(Assembly.Load)
            .SelectMany(LoadWithReferences)
            .Prepend(assembly);

    /// <summary>Returns the type names that an assembly's embedded HOCON files have outside of comments.</summary>
    private static IEnumerable<string> FindConfiguredNames(Assembly assembly) =>
        from resource in assembly.GetManifestResourceNames()
        where resource.EndsWith(".conf", StringComparison.Ordinal)
        from line in ReadResource(assembly, resource).Split('\n')
        from match in TypeName().Matches(line.Split('#')[0])
        select match.Value;

    private static string ReadResource(Assembly assembly, string name)
    {
        using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }

    private static IEnumerable<string> FormatAssembly(IGrouping<string, Type> types) =>
        [
            $"""  <assembly fullname="{types.Key}">""",
            .. types.Select(FormatType).Order(StringComparer.Ordinal),
            // Receive handlers are compiled from expression trees, through generic types of this namespace.
            .. types.Key == "Akka" ? ["""    <type fullname="Akka.Tools.MatchHandler.*" />"""] : (string[])[],
            "  </assembly>",
        ];

    /// <summary>Keeps only the constructors. The compiler finds the other members that are reachable.</summary>
    private static string FormatType(Type type)
    {
        var start = $"    <type fullname=\"{type.FullName!.Replace('+', '/')}\"";
        var constructors = type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);
        return constructors.Length == 0
            ? start + " preserve=\"nothing\" />"
            : start + "><method name=\".ctor\" /></type>";
    }

    [GeneratedRegex(@"\b(Akka|IpvlanActors)\.[\w.+`]+")]
    private static partial Regex TypeName();
}
