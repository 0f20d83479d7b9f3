namespace IpvlanActors.Daemon.Telemetry;

/// <summary>The attributes of the gauges.</summary>
internal static class Tags
{
    public const string HostTag = "ipvland.host";
    public const string NetworkTag = "ipvland.network";
    public const string StateTag = "ipvland.state";

    public static KeyValuePair<string, object?> Host(string name) => new(HostTag, name);

    /// <summary>Returns a network's name, the name by which its users know it, and further tags.</summary>
    public static KeyValuePair<string, object?>[] Network(
        NetworkId id,
        IClusterModels models,
        params KeyValuePair<string, object?>[] others
    )
    {
        var name = models.GetSpec(id)?.Name ?? id.Short;
        return
        [
            new(NetworkTag, name),
            new($"{NetworkTag}.display_name", NetworkNames.GetDisplayName(id, name, models)),
            .. others,
        ];
    }

    public static KeyValuePair<string, object?> Part(string part) => new("ipvland.part", part);

    public static KeyValuePair<string, object?> State(string state) => new(StateTag, state);

    public static KeyValuePair<string, object?> Subnet(Prefix subnet) => new("ipvland.subnet", $"{subnet}");
}
