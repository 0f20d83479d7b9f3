using System.Collections.Immutable;
using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Journal.Inspection;

/// <summary>
/// Formats events and states as readable JSON: addresses and IDs as text, enums by name, and no computed properties.
/// </summary>
public static class JournalJson
{
    private static readonly JsonSerializerOptions NestedOptions = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        TypeInfoResolver = JournalJsonTypes.Default.WithAddedModifier(OmitComputedProperties),
        Converters =
        {
            new EnumNameConverter<EndpointStage>(),
            new EnumNameConverter<LeaveReason>(),
            new EnumNameConverter<Families>(),
            new EnumNameConverter<AddressKind>(),
            new EnumNameConverter<ConflictKind>(),
            new EnumNameConverter<ParentKind>(),
            new EnumNameConverter<IpvlanMode>(),
            new EnumNameConverter<IpvlanFlag>(),
            new ToStringConverter<Ip>(),
            new ToStringConverter<Prefix>(),
            new ToStringConverter<AddressRange>(),
            new ToStringConverter<InterfaceAddress>(),
            new ToStringConverter<LinkName>(),
            new ToStringConverter<VlanId>(),
            new ToStringConverter<HostId>(),
            new ToStringConverter<NetworkId>(),
            new ToStringConverter<EndpointId>(),
            new SortedHoldersConverter(),
        },
    };

    private static readonly JsonSerializerOptions Options = new(NestedOptions)
    {
        Converters = { new InlineSpecConverter<EndpointJoined>(), new InlineSpecConverter<EndpointState>() },
    };

    private static readonly JsonSerializerOptions Indented = new(Options) { WriteIndented = true };

    public static string Write(object value) =>
        PrintableText.Escape(JsonSerializer.Serialize(value, Indented.GetTypeInfo(value.GetType())));

    /// <summary>Serializes the value on a single line.</summary>
    public static string WriteLine(object value) =>
        PrintableText.Escape(JsonSerializer.Serialize(value, Options.GetTypeInfo(value.GetType())));

    private static void OmitComputedProperties(JsonTypeInfo type)
    {
        if (type.Type == typeof(Stamp))
        {
            type.Properties.Single(p => p.Name == "asker").ShouldSerialize = static (_, principal) =>
                principal is not "";
        }
        if (
            type.Kind != JsonTypeInfoKind.Object
            || type.Type.Assembly != typeof(Stamp).Assembly
            || type.Type == typeof(Stamp)
        )
        {
            return;
        }

        foreach (
            var computed in type
                .Properties.Where(p =>
                    p is { PropertyType: not null, AttributeProvider: PropertyInfo { CanWrite: false } }
                    && p.PropertyType != typeof(Stamp)
                )
                .ToList()
        )
        {
            type.Properties.Remove(computed);
        }
    }

    /// <summary>
    /// Writes the properties of an <see cref="EndpointSpec"/> directly into the enclosing JSON object, for
    /// compatibility with the released format.
    /// </summary>
    private sealed class InlineSpecConverter<T> : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            var owner = JsonSerializer.SerializeToElement(value, NestedOptions.GetTypeInfo<T>());
            writer.WriteStartObject();
            foreach (var property in owner.EnumerateObject().Concat(owner.GetProperty("spec").EnumerateObject()))
            {
                if (property.Name != "spec")
                    property.WriteTo(writer);
            }

            writer.WriteEndObject();
        }
    }

    private sealed class EnumNameConverter<T>() : JsonStringEnumConverter<T>(JsonNamingPolicy.CamelCase)
        where T : struct, Enum;

    private sealed class ToStringConverter<T> : JsonConverter<T>
        where T : struct
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WritePropertyName(value.ToString()!);
    }

    /// <summary>
    /// Sorts the entries, because hash order varies between processes and replay output must be comparable line by
    /// line.
    /// </summary>
    private sealed class SortedHoldersConverter : JsonConverter<ImmutableDictionary<EndpointId, AddressHolder>>
    {
        public override ImmutableDictionary<EndpointId, AddressHolder> Read(
            ref Utf8JsonReader reader,
            Type typeToConvert,
            JsonSerializerOptions options
        ) => throw new NotSupportedException();

        public override void Write(
            Utf8JsonWriter writer,
            ImmutableDictionary<EndpointId, AddressHolder> value,
            JsonSerializerOptions options
        ) =>
            JsonSerializer.Serialize(
                writer,
                value.ToImmutableSortedDictionary(),
                options.GetTypeInfo<ImmutableSortedDictionary<EndpointId, AddressHolder>>()
            );
    }
}
