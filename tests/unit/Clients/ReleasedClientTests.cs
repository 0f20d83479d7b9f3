using System.Diagnostics;
using IpvlanActors.Client;
using IpvlanActors.Testing;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Builds a program against 1.2's client, which it takes from the git history.</summary>
[Trait("run", "full")]
[Trait("run", "ci")]
public sealed class ReleasedClientTests : IDisposable
{
    private const string Commit = "849d3a2b";

    private const string Build = """
        set -euo pipefail
        mkdir release program
        git -C "$0" archive "$1" | tar -x -C release --exclude global.json
        cat > program/Program.csproj << 'END'
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <InvariantGlobalization>true</InvariantGlobalization>
          </PropertyGroup>
          <ItemGroup>
            <ProjectReference Include="../release/actors/client/IpvlanActors.Client.csproj" />
          </ItemGroup>
        </Project>
        END
        cat > program/Program.cs <<< "$3"
        dotnet build program -o old -v quiet -nodeReuse:false -p:RunAnalyzers=false -p:NuGetAudit=false
        mkdir new
        cp old/Program.dll old/Program.runtimeconfig.json new
        ln -s "$2"/*.dll new
        """;

    private const string Program = """
        using IpvlanActors.Client;

        await using var client = IpvlanClient.Connect(new() { Contacts = [args[0]] });
        if (args[1] == "remove")
        {
            var self = (await client.Cluster()).Self.Name;
            Console.Write(self);
            foreach (var name in new[] { "web", self == "h1" ? "only-h2" : "only-h1" })
            {
                try
                {
                    await client.RemoveEndpoint(name);
                    Console.Write(" removed");
                }
                catch (IpvlanRefusedException e)
                {
                    Console.Write($" {e.Code}");
                }
            }

            return;
        }

        var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
        await client.CreateNetwork(new(args[1]) { Subnets = [args[2]], Options = options });
        var endpoint = await client.On("h2").JoinEndpoint(new(args[1], args[1]) { Name = "c1" });
        Console.Write($"{(await client.On("h2").Endpoints(args[1])).Single().State} ");
        await client.On("h2").RemoveEndpoint("c1");
        await foreach (var news in client.On("h2").Follow(new() { Events = FollowFrom.Beginning }))
        {
            if (news.Events.Any(e => e.EndpointId == endpoint.Id && e.Name == "EndpointRemoved"))
                break;
        }

        try
        {
            await client.Network("missing");
        }
        catch (IpvlanRefusedException e)
        {
            Console.Write($"{e.Code} {(await client.Cluster()).Hosts.Count}");
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-released-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Program_runs_with_its_released_client_and_with_the_current_one()
    {
        await Run("bash", "-c", Build, Repository.Root, Commit, AppContext.BaseDirectory, Program);
        await using var cluster = await IpvlanTestCluster.Start(hosts: 2);

        foreach (var (client, subnet) in new[] { ("old", "10.1.0.0/16"), ("new", "10.2.0.0/16") })
        {
            cluster["h2"].AddContainer(client);
            var output = await Run("dotnet", $"{client}/Program.dll", cluster["h1"].Contact, client, subnet);
            Assert.Equal("joined network-unknown 2", output);
        }

        await AssertEndpointNamesKeepTheirMeaning(cluster);
    }

    /// <summary>The program removes a name that both hosts use, and one that only the other host uses.</summary>
    private async Task AssertEndpointNamesKeepTheirMeaning(IpvlanTestCluster cluster)
    {
        await using var client = IpvlanClient.Connect(new() { Contacts = cluster.Contacts });
        (string Host, string Name)[] all = [("h1", "only-h1"), ("h1", "web"), ("h2", "only-h2"), ("h2", "web")];
        foreach (var (host, name) in all)
            await client.On(host).JoinEndpoint(new("old", cluster[host].AddContainer(name)) { Name = name });
        foreach (var host in cluster.Hosts)
        {
            await Eventually.True(
                async () => (await client.On(host.Name).AllEndpoints("old")).Endpoints.Count == all.Length,
                $"{host.Name} lists all endpoints"
            );
        }

        var output = await Run("dotnet", "old/Program.dll", cluster["h1"].Contact, "remove");

        var (self, other) = output.StartsWith("h1", StringComparison.Ordinal) ? ("h1", "h2") : ("h2", "h1");
        Assert.Equal($"{self} reference-ambiguous removed", output);
        List<(string, string)> left = [];
        foreach (var host in cluster.Hosts)
            left.AddRange((await client.On(host.Name).Endpoints("old")).Select(e => (host.Name, e.Name)));
        Assert.Equal(all.Except([(other, $"only-{other}")]), left.Order());
    }

    private async Task<string> Run(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        await using var stop = deadline.Token.Register(() => process.Kill(entireProcessTree: true));
        var output = await Task.WhenAll(
            process.StandardOutput.ReadToEndAsync(),
            process.StandardError.ReadToEndAsync()
        );
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{program} exited with {process.ExitCode}:\n{string.Concat(output)}");
        return output[0];
    }
}
