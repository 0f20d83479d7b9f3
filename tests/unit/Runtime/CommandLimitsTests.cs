using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Verifies that every command field has a size limit, which is checked before other validation.</summary>
public class CommandLimitsTests
{
    private const int Huge = 60_000;

    /// <summary>Finds the string properties of all commands by reflection, so new commands are covered.</summary>
    public static TheoryData<string, string> StringProperties()
    {
        var data = new TheoryData<string, string>();
        foreach (var command in Commands())
        {
            foreach (
                var property in command
                    .GetProperties()
                    .Where(p => (GetElementType(p) ?? p.PropertyType) == typeof(string))
            )
            {
                data.Add(command.Name, property.Name);
            }
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(StringProperties))]
    public void Every_command_string_has_a_length_limit(string command, string property)
    {
        var type = Commands().Single(c => c.Name == command);
        var instance = Empty(type);
        type.GetProperty(nameof(JoinEndpointCommand.Spec))?.SetValue(instance, EndpointSpec.Default);
        var propertyInfo = type.GetProperty(property)!;
        var text = new string('x', Huge);
        propertyInfo.SetValue(
            instance,
            propertyInfo.PropertyType == typeof(string) ? text : (object)ImmutableArray.Create(text)
        );
        Assert.Contains($"{Huge} characters", CheckLimits(instance)?.Text, StringComparison.Ordinal);

        if (propertyInfo.PropertyType == typeof(string))
            return;
        propertyInfo.SetValue(instance, ImmutableArray.CreateRange(Enumerable.Repeat("10.0.0.0/8", Huge)));
        Assert.Contains($"{Huge} exceeds the limit", CheckLimits(instance)?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_list_in_a_network_request_has_a_size_limit()
    {
        var network = Domains.Request("10.1.0.0/16");
        var many = Enumerable.Range(0, Huge).Select(n => $"{n}").ToImmutableArray();
        var pairs = many.Select(n => KeyValuePair.Create(n, "")).ToImmutableArray();
        var map = pairs.ToImmutableSortedDictionary();
        NetworkRequest[] large =
        [
            network with
            {
                Subnets = many,
            },
            network with
            {
                Gateways = many,
            },
            network with
            {
                Ranges = many,
            },
            network with
            {
                AuxAddresses = pairs,
            },
            network with
            {
                Options = map,
            },
            network with
            {
                Labels = map,
            },
        ];
        Assert.All(large, l =>
        {
            var refusal = CheckLimits(new CreateNetworkCommand(l));
            Domains.Refused(
                RefusalCodes.RequestInvalid,
                refusal,
                $"too many values for network n: {Huge} (maximum 1000)",
                "Split it into several networks"
            );
            Assert.Single(NetworkSpecReader.Read(l).Refusals);
            Assert.NotNull(CheckLimits(TestNode.BuildJoin("n", "c") with { Expected = new(l, CreateIfMissing: true) }));
        });
        var longName = new CreateNetworkCommand(network with { Name = new('n', Huge) });
        Domains.Refused(RefusalCodes.NameInvalid, CheckLimits(longName), $"{Huge} characters");
    }

    private static IEnumerable<Type> Commands() =>
        typeof(INodeCommand)
            .Assembly.GetTypes()
            .Where(t => !t.IsAbstract && t.IsAssignableTo(typeof(INodeCommand)))
            .Append(typeof(WatchCommand));

    private static Refusal? CheckLimits(object command) =>
        command is WatchCommand watch ? watch.CheckLimits() : ((INodeCommand)command).CheckLimits();

    private static object Empty(Type type)
    {
        var command = RuntimeHelpers.GetUninitializedObject(type);
        if (command is CreateNetworkCommand or RebindNetworkCommand or BindDefaultSubnetCommand)
            type.GetProperty(nameof(CreateNetworkCommand.Request))!.SetValue(command, Domains.Request());
        foreach (var list in type.GetProperties().Where(p => GetElementType(p) == typeof(string)))
            list.SetValue(command, ImmutableArray<string>.Empty);
        return command;
    }

    private static Type? GetElementType(PropertyInfo property) =>
        (Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType) is { IsGenericType: true } list
        && list.GetGenericTypeDefinition() == typeof(ImmutableArray<>)
            ? list.GetGenericArguments()[0]
            : null;
}
