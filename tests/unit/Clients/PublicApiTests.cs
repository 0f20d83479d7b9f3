using IpvlanActors.Client;
using IpvlanActors.Hosting;
using IpvlanActors.Testing;
using IpvlanActors.Tests.Unit.Support;
using PublicApiGenerator;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>
/// Guards the client's public API. Additions are allowed. Removals and changes are breaking and require a new major
/// version.
/// </summary>
public sealed class PublicApiTests
{
    [Fact]
    public void Public_API_matches_the_approved_baseline()
    {
        var actual = typeof(IpvlanClient).Assembly.GeneratePublicApi(new() { IncludeAssemblyAttributes = false });
        Repository.AssertGeneratedFile("actors/client/PublicApi.txt", actual.ReplaceLineEndings("\n").TrimEnd() + "\n");
    }

    [Theory]
    [InlineData("hosting", typeof(IpvlanOptions))]
    [InlineData("testing", typeof(IpvlanTestCluster))]
    public void Public_API_of_an_additional_package_matches_its_baseline(string folder, Type member)
    {
        Type[] types = [.. member.Assembly.GetExportedTypes().Where(type => type.Namespace == member.Namespace)];
        var actual = member.Assembly.GeneratePublicApi(
            new() { IncludeAssemblyAttributes = false, IncludeTypes = types }
        );
        Repository.AssertGeneratedFile(
            $"actors/{folder}/PublicApi.txt",
            actual.ReplaceLineEndings("\n").TrimEnd() + "\n"
        );
    }

    [Fact]
    public void Client_references_only_System_Akka_and_Protobuf_assemblies()
    {
        var names = typeof(IpvlanClient).Assembly.GetReferencedAssemblies().Select(a => a.Name!);
        Assert.All(names, n =>
            Assert.True(
                n.StartsWith("System", StringComparison.Ordinal)
                    || n.StartsWith("Akka", StringComparison.Ordinal)
                    || n == "Google.Protobuf",
                n
            )
        );
    }
}
