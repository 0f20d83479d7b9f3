using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Clients;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Clients;

public sealed class ClientMapperTests
{
    /// <summary>Mapperly reports every field without a source at compile time, except for repeated ones.</summary>
    [Fact]
    public void Every_protobuf_field_is_set_from_a_complete_row()
    {
        Route[] routes = [Route.ToPeer(P("10.9.0.0/26"), I("10.0.0.2"), Link("eth0"))];
        var endpoint = ClientMapper.ToProto(
            Fill<EndpointSummary>(),
            DateTimeOffset.UtcNow,
            routes,
            Fill<EndpointLease>()
        );
        endpoint.Interface = "eth0";
        IMessage[] messages =
        [
            ClientMapper.ToProto(Fill<NodeState>()),
            ClientMapper.ToProto(Fill<MemberDetail>()),
            ClientMapper.ToProto(Fill<NetworkSummary>()),
            ClientMapper.ToProto(Fill<NetworkHostDetail>()),
            ClientMapper.ToProto(Fill<BlockDetail>()),
            ClientMapper.ToProto(Fill<RouteDetail>()),
            ClientMapper.ToProto(Fill<WhoisReport>()),
            ClientMapper.ToDirectoryEndpoint(Fill<EndpointSummary>()),
            endpoint,
        ];

        Assert.Empty(messages.SelectMany(FindUnsetFields));
    }

    private static IEnumerable<string> FindUnsetFields(IMessage message) =>
        message
            .Descriptor.Fields.InFieldNumberOrder()
            .SelectMany(field =>
                field.Accessor.GetValue(message) switch
                {
                    null or "" or false or 0 or 0L or 0u or 0ul or ICollection { Count: 0 } => [field.FullName],
                    IMessage nested => FindUnsetFields(nested),
                    IList items => items.OfType<IMessage>().SelectMany(FindUnsetFields),
                    _ => [],
                }
            );

    private static T Fill<T>() => (T)Fill(typeof(T), "");

    /// <summary>Creates a value in which nothing is null, empty or zero. Each text is its property's name.</summary>
    private static object Fill(Type type, string name)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type == typeof(string))
            return name;
        if (type == typeof(DateTimeOffset))
            return DateTimeOffset.UtcNow;
        if (type.IsPrimitive)
            return Convert.ChangeType(1, type, CultureInfo.InvariantCulture);
        if (type == typeof(IReadOnlyDictionary<string, string>))
            return new Dictionary<string, string> { [name] = name };
        if (type.GenericTypeArguments is [var element])
        {
            var list = Array.CreateInstance(element, 1);
            list.SetValue(Fill(element, name), 0);
            return list;
        }

        var row = RuntimeHelpers.GetUninitializedObject(type);
        foreach (var property in type.GetProperties().Where(p => p.CanWrite))
            property.SetValue(row, Fill(property.PropertyType, property.Name));
        return row;
    }
}
