using System.Collections;
using System.Reflection;
using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Client.Serialization;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Creates a message of each public type, with a value other than the default in every property.</summary>
internal sealed class MessageSamples(IActorRef actor)
{
    private int _count;

    public static IEnumerable<Type> Types =>
        typeof(IpvlanClient)
            .Assembly.GetExportedTypes()
            .Where(type => type is { IsClass: true, IsAbstract: false } && type.IsAssignableTo(typeof(IIpvlanMessage)))
            .Select(type =>
                !type.IsGenericType
                    ? type
                    : type.MakeGenericType(type == typeof(Subscribe<>) ? typeof(EndpointJoined) : typeof(NetworkInfo))
            );

    public List<object> CreateAll() => [.. Types.Select(Create), new MessageList<BlockInfo>([new() { Block = "b" }])];

    private object Create(Type type) =>
        (Nullable.GetUnderlyingType(type) ?? type) switch
        {
            var t when t == typeof(string) => $"\"é\" {++_count}",
            var t when t == typeof(bool) => true,
            var t when t == typeof(DateTimeOffset) => new DateTimeOffset(
                2027,
                1,
                2,
                3,
                4,
                5,
                678,
                TimeSpan.FromHours(2)
            ),
            var t when t == typeof(TimeSpan) => TimeSpan.FromMilliseconds(++_count),
            var t when t == typeof(IActorRef) => actor,
            var t when t == typeof(EventCursor) => EventCursor.Parse("v1;registry=registry.1.00000000"),
            var t when t == typeof(object) => Create(typeof(CreateNetwork)),
            { IsEnum: true } t => Enum.GetValues(t).Cast<object>().Last(),
            { IsPrimitive: true } t => Convert.ChangeType(1 + (++_count % 100), t, null),
            { IsInterface: true, GenericTypeArguments: [var item] } => CreateArray(item),
            { IsInterface: true, GenericTypeArguments: [_, _] } t => CreateDictionary(t.GenericTypeArguments),
            { IsAbstract: true } t => Create(Types.First(t.IsAssignableFrom)),
            var t => CreateRecord(t),
        };

    private Array CreateArray(Type item)
    {
        var array = Array.CreateInstance(item, 1);
        array.SetValue(Create(item), 0);
        return array;
    }

    private IDictionary CreateDictionary(Type[] types)
    {
        var dictionary = (IDictionary)Activator.CreateInstance(typeof(Dictionary<,>).MakeGenericType(types))!;
        dictionary.Add(Create(types[0]), Create(types[1]));
        return dictionary;
    }

    private object CreateRecord(Type type)
    {
        var constructor = type.GetConstructors().Single();
        var record = constructor.Invoke([.. constructor.GetParameters().Select(p => Create(p.ParameterType))]);
        foreach (var property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(p => p.CanWrite))
            property.SetValue(record, Create(property.PropertyType));
        return record;
    }
}
