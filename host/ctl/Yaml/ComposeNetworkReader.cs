using IpvlanActors.Domain.Macvlan;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Reads one network of a Compose file and checks its structure. The daemon validates the values.</summary>
internal sealed class ComposeNetworkReader
{
    private static readonly string[] Keys =
    [
        "name",
        "driver",
        "driver_opts",
        "ipam",
        "internal",
        "enable_ipv4",
        "enable_ipv6",
        "labels",
        "attachable",
        "external",
    ];

    private readonly ComposeValues _values;
    private readonly List<(string Text, int Line)> _mentions = [];
    private readonly List<string> _subnets = [];
    private readonly List<string> _gateways = [];
    private readonly List<string> _ranges = [];
    private readonly Dictionary<string, string> _reserved = [with(StringComparer.Ordinal)];

    /// <summary>Each gateway, range and auxiliary address, with the subnet under which it is listed.</summary>
    private readonly List<(YamlEntry Entry, string Text, string Subnet)> _listedAddresses = [];

    private ComposeNetworkReader(ComposeValues values) => _values = values;

    public static FileNetwork Read(YamlEntry entry, ComposeValues values)
    {
        var errorsBefore = values.ErrorCount;
        var network = new ComposeNetworkReader(values).Read(entry);
        return network with { IsIncomplete = values.ErrorCount > errorsBefore };
    }

    /// <summary>Reads only the name of a network that belongs to another driver, and ignores its errors.</summary>
    /// <param name="skipsDriverless">Whether a network without a driver belongs to Docker's default driver.</param>
    /// <returns>The skipped network, or null if the entry must be read.</returns>
    public static FileNetwork? Skip(YamlEntry entry, bool skipsDriverless)
    {
        var values = new ComposeValues([]);
        var fields = values.ReadFields(entry, Keys);
        var reason = values.ReadText(fields.GetValueOrDefault("driver")) switch
        {
            null when skipsDriverless && !fields.ContainsKey("driver") && !IsExternal() => "it has no driver",
            null or "ipvland" or "ipvland:latest" or "ipvlan" or MacvlanOptions.Macvlan => null,
            var driver => $"it has the driver '{driver}'",
        };
        var name = values.ReadText(fields.GetValueOrDefault("name")) ?? entry.Key;
        return reason is null ? null : new(entry.Line, new(name), []) { SkipReason = reason };

        bool IsExternal() =>
            fields.TryGetValue("external", out var flag)
            && (flag.Value is YamlMapping || values.ReadBoolean(flag) == true);
    }

    private FileNetwork Read(YamlEntry entry)
    {
        var fields = _values.ReadFields(entry with { Key = $"network {entry.Key}" }, Keys);
        var name = _values.ReadRequiredText(Get("name")) ?? entry.Key;
        if (Get("external") is { Value: YamlMapping } legacy)
        {
            var legacyName = _values.ReadRequiredText(_values.ReadFields(legacy, "name").GetValueOrDefault("name"));
            if (legacyName is not null && Get("name") is not null && legacyName != name)
                _values.AddError(legacy.Line, $"external.name '{legacyName}' differs from name '{name}'. Remove one.");
            return ReadExternal(entry, legacyName ?? name, fields);
        }

        if (_values.ReadBoolean(Get("external")) == true)
            return ReadExternal(entry, name, fields);

        Mention($"'{name}'", Get("name"));
        Mention("--internal", Get("internal"));
        Mention("--ipv4=false", Get("enable_ipv4"));
        var driver = ReadDriver(Get("driver"), "ipvlan", MacvlanOptions.Macvlan);
        if (_values.ReadBoolean(Get("attachable")) == false)
            _values.AddError(Get("attachable")!.Line, "every ipvland network is attachable. Remove 'attachable'.");
        var options = ReadOptions(Get("driver_opts"));
        if (driver == MacvlanOptions.Macvlan && !options.TryAdd("link", driver) && options["link"] != driver)
        {
            _values.AddError(
                Get("driver")!.Line,
                $"driver macvlan conflicts with link: {options["link"]}. Remove one."
            );
        }

        ReadIpam(Get("ipam"), options.GetValueOrDefault("addresses") == "dhcp");
        var ipv6 = _values.ReadBoolean(Get("enable_ipv6"));
        if (ipv6 == false && _subnets.Find(s => s.Contains(':', StringComparison.Ordinal)) is { } subnet)
        {
            _values.AddError(
                Get("enable_ipv6")!.Line,
                $"enable_ipv6: false conflicts with subnet {subnet}. Remove one of the two."
            );
        }

        var definition = new CreateNetworkRequest(
            name,
            _subnets,
            [.. _gateways.Distinct()], // Several subnets may share a gateway that is outside them.
            _ranges,
            _reserved,
            _values.ReadBoolean(Get("internal")) ?? false,
            _values.ReadBoolean(Get("enable_ipv4")) ?? true,
            options,
            ReadLabels(Get("labels"))
        )
        {
            Ipv6 = ipv6 ?? false,
        };
        return new(entry.Line, definition, _mentions)
        {
            HasName = Get("name") is not null,
            LacksDriver = Get("driver") is null,
        };

        YamlEntry? Get(string key) => fields.GetValueOrDefault(key);
    }

    private FileNetwork ReadExternal(YamlEntry entry, string name, Dictionary<string, YamlEntry> fields)
    {
        // 'docker compose config' adds an empty ipam section to external networks.
        var settings = fields.Values.Where(f => f.Value is not YamlMapping { Entries.Count: 0 });
        foreach (var field in settings.Where(f => f.Key is not ("name" or "external")))
            _values.AddError(field.Line, $"{field.Key} cannot be set on external network {name}. Remove one of them.");
        return new(entry.Line, new(name), []) { IsExternal = true };
    }

    /// <param name="builtIn">The names of Docker's own drivers that ipvland replaces.</param>
    private string? ReadDriver(YamlEntry? entry, params string[] builtIn)
    {
        var driver = _values.ReadRequiredText(entry);
        var supported = string.Join(" or ", builtIn.Prepend("ipvland"));
        if (driver is not (null or "ipvland" or "ipvland:latest") && !builtIn.Contains(driver))
            _values.AddError(entry!.Line, $"driver '{driver}' is not supported. Use {supported}.");
        return driver;
    }

    /// <param name="usesDhcp">Whether the network leases its addresses, for which Docker needs its null driver.</param>
    private void ReadIpam(YamlEntry? entry, bool usesDhcp)
    {
        var fields = _values.ReadFields(entry, "driver", "config", "options");
        if (!usesDhcp || fields.GetValueOrDefault("driver")?.Value is not YamlScalar { Text: "null" })
            ReadDriver(fields.GetValueOrDefault("driver"), "default");
        foreach (var option in _values.ReadMapping(fields.GetValueOrDefault("options")))
            _values.AddError(option.Line, $"IPAM option '{option.Key}' is not supported. Remove it.");
        foreach (var item in _values.ReadList(fields.GetValueOrDefault("config")))
            ReadSubnet(item with { Key = "an item of ipam.config" });

        // The daemon assigns addresses to subnets by containment, so it would not notice one in the wrong item.
        var prefixes = _subnets.Select(ParsePrefix).OfType<Prefix>().Take(InputLimits.MaxNetworkListItems).ToList();
        foreach (var (listed, text, subnet) in _listedAddresses)
        {
            if (
                Ip.TryParse(text.Split('/', '-')[0], out var address)
                && ParsePrefix(subnet)?.Contains(address) == false
                && prefixes.Exists(p => p.Contains(address))
            )
            {
                _values.AddError(listed.Line, $"{listed.Key}: {text} is outside {subnet}. Move it to its own subnet.");
            }
        }
    }

    private static Prefix? ParsePrefix(string text) =>
        text.Length <= InputLimits.MaxAddressLength && Prefix.TryParse(text, out var prefix) ? prefix : null;

    private void ReadSubnet(YamlEntry item)
    {
        var errorsBefore = _values.ErrorCount;
        var fields = _values.ReadFields(item, "subnet", "gateway", "ip_range", "aux_addresses");
        if (ReadMentioned(fields.GetValueOrDefault("subnet")) is not { } subnet)
        {
            if (_values.ErrorCount == errorsBefore)
                _values.AddError(item.Line, $"{item.Key} has no subnet. Add one, or remove the '-' before this line.");
            return;
        }

        _subnets.Add(subnet);
        if (ReadAddress(fields.GetValueOrDefault("gateway")) is { } gateway)
            _gateways.Add(gateway);
        if (ReadAddress(fields.GetValueOrDefault("ip_range")) is { } range)
            _ranges.Add(range);
        foreach (var entry in _values.ReadMapping(fields.GetValueOrDefault("aux_addresses")))
        {
            if (ReadAddress(entry) is not { } address)
                continue;
            Mention($"{entry.Key}={address}", entry);
            if (!_reserved.TryAdd(entry.Key, address))
                _values.AddError(entry.Line, $"another subnet has the auxiliary address '{entry.Key}'. Rename one.");
        }

        string? ReadAddress(YamlEntry? entry)
        {
            var text = ReadMentioned(entry);
            if (text is not null)
                _listedAddresses.Add((entry!, text, subnet));
            return text;
        }
    }

    private Dictionary<string, string> ReadOptions(YamlEntry? section)
    {
        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var entry in _values.ReadMapping(section))
        {
            if (_values.ReadRequiredText(entry) is not { } value)
                continue;
            var isBoolean = entry.Value is YamlScalar { IsPlain: true } && bool.TryParse(value, out _);
            options[entry.Key] = isBoolean ? value.ToLowerInvariant() : value;
            Mention(entry.Key, entry);
            Mention($"'{value}'", entry);
        }

        return options;
    }

    private Dictionary<string, string> ReadLabels(YamlEntry? section)
    {
        var labels = new Dictionary<string, string>(StringComparer.Ordinal);
        var isList = section?.Value is YamlSequence;
        foreach (var entry in isList ? _values.ReadList(section) : _values.ReadMapping(section))
        {
            if ((isList ? _values.ReadRequiredText(entry) : _values.ReadText(entry) ?? "") is not { } text)
                continue;
            var pair = isList ? text.Split('=', 2) : [entry.Key, text];
            if (pair[0].Length == 0)
                _values.AddError(entry.Line, $"label '{text}' has no key. Add one.");
            else if (!labels.TryAdd(pair[0], pair is [_, var value] ? value : ""))
                _values.AddError(entry.Line, $"label '{pair[0]}' is set twice. Remove one of the two.");
        }

        return labels;
    }

    private string? ReadMentioned(YamlEntry? entry)
    {
        var text = _values.ReadRequiredText(entry);
        if (text is not null)
            Mention(text, entry);
        return text;
    }

    private void Mention(string text, YamlEntry? entry)
    {
        if (entry is not null)
            _mentions.Add((text, entry.Line));
    }
}
