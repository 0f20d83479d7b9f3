namespace IpvlanActors.Daemon.Telemetry;

/// <summary>The attributes of the gauges.</summary>
internal static class Tags
{
    public const string HostTag = "ipvland.host";
    public const string NetworkTag = "ipvland.network";
    public const string StateTag = "ipvland.state";

    public static KeyValuePair<string, object?> Host(string name) => new(HostTag, name);

    public static KeyValuePair<string, object?> Network(string name) => new(NetworkTag, name);

    public static KeyValuePair<string, object?> Part(string part) => new("ipvland.part", part);

    public static KeyValuePair<string, object?> State(string state) => new(StateTag, state);

    public static KeyValuePair<string, object?> Subnet(Prefix subnet) => new("ipvland.subnet", $"{subnet}");
}
