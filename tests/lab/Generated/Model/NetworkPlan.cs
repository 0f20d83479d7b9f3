using System.Net;

namespace IpvlanActors.Tests.Lab.Generated.Model;

/// <summary>A network as its acknowledged commands define it.</summary>
/// <param name="Number">Selects the subnets. Zero if the product chooses them.</param>
internal sealed record NetworkPlan(string Name, int Number, Dictionary<string, string> Options)
{
    public bool IsDualStack { get; init; }

    /// <summary>Whether the subnet is so small that each block is a single address.</summary>
    public bool IsTiny { get; init; }

    /// <summary>Whether the previous release must accept its options, and give them the same meaning.</summary>
    public bool SuitsOldHosts { get; init; }

    public List<ServicePlan> Services { get; } = [];

    public string Parent => Options["parent"];

    /// <summary>A spelling of <c>nat=on</c>. As a parent's mode, it gives the parent only NAT networks.</summary>
    public const string Only = "only";

    public bool HasNat => IsOn("nat");

    public string Mode => HasNat ? "l3" : Options["ipvlan_mode"];

    public bool IsRouted => Mode != "l2";

    public bool IsClosed => this["policy"] == "closed";

    public string Arguments =>
        $"--subnet=10.{100 + Number}.0.0/{(IsTiny ? 28 : 24)} "
        + (IsDualStack ? $"--subnet=2001:db8:{Number}::/64 " : "")
        + $"{string.Concat(Options.Select(o => $"-o {o.Key}={o.Value} "))}{Name}";

    public string this[string option] =>
        option == "dns" && HasNat && !Options.ContainsKey(option) ? "on" : Read(Options, option);

    public bool IsOn(string option) => this[option] is "on" or Only;

    /// <summary>Reads an option from a definition, which may omit defaults.</summary>
    public static string Read(IReadOnlyDictionary<string, string> options, string option) =>
        options.GetValueOrDefault(option, option == "policy" ? "open" : "off") switch
        {
            "true" => "on",
            "false" => "off",
            var value => value,
        };

    /// <param name="modes">The mode of each parent that is in use, since a parent has only one.</param>
    public static NetworkPlan Draw(
        Random random,
        int number,
        bool hasTraffic,
        bool hasOldHosts,
        Dictionary<string, string> modes
    )
    {
        var parent = hasTraffic ? Pick(random, "eth0", "eth0", "eth0.10", "eth0.20") : "eth0";
        modes.TryAdd(parent, hasTraffic ? Pick(random, "l2", "l3", "l3s", "l3s") : "l3");
        // A NAT network shares its parent with every mode.
        var mode = hasTraffic && !hasOldHosts && number % 5 == 4 ? Only : modes[parent];
        var options = new Dictionary<string, string>
        {
            ["parent"] = parent,
            [mode == Only ? "nat" : "ipvlan_mode"] = mode,
        };
        if (mode == "l3s" && random.Next(4) > 0)
            options["nat"] = "on";
        if (hasOldHosts)
            options["dns"] = "off";
        var plan = new NetworkPlan($"n{number}", number, options)
        {
            IsDualStack = random.Next(2) == 0,
            IsTiny = random.Next(8) == 0,
            SuitsOldHosts = hasOldHosts,
        };
        foreach (var (option, values) in plan.GetChanges(hasTraffic).Where(_ => random.Next(4) > 0))
            options[option] = Pick(random, values);
        return plan;
    }

    /// <summary>Gives an L2 network macvlan links, except on one parent. The model is the same for both.</summary>
    public void ChooseLink()
    {
        if (!IsRouted && Parent != "eth0.10")
            Options["link"] = "macvlan";
    }

    /// <summary>
    /// Adds service addresses for an alias and a label. Without NAT, a host would soon allocate them.
    /// </summary>
    /// <param name="hasServers">Whether the containers listen on port 80.</param>
    /// <param name="isOneLan">Whether all hosts share the LAN, which an address needs unless it is routed.</param>
    public void AddServices(bool hasServers, bool isOneLan)
    {
        const int LanNetworks = 27;
        if (HasNat && isOneLan && Parent == "eth0" && Number < LanNetworks)
        {
            Add($"10.0.0.{200 + (2 * Number)}", "db");
            Add($"10.0.0.{201 + (2 * Number)}", "tier=front");
            if (IsDualStack)
                Add($"fd00::1:{Number}", "db");
        }
        else if (!HasNat && (isOneLan || IsRouted))
        {
            Add($"10.{100 + Number}.0.3", "db", hasServers ? 80 : null);
            Add($"10.{100 + Number}.0.5", "tier=front");
            if (IsDualStack)
                Add($"2001:db8:{Number}::3", "db", hasServers ? 80 : null);
        }

        void Add(string address, string member, int? port = null)
        {
            Services.Add(new(this, IPAddress.Parse(address), member, port));
            Options["service_address"] = string.Join(',', Services.Select(s => s.Entry));
        }
    }

    /// <summary>Returns the options that may change while containers run, and their values.</summary>
    public IEnumerable<(string Option, string[] Values)> GetChanges(bool hasTraffic)
    {
        yield return ("policy", ["closed", "closed", "closed", "open", "open", "audit"]);
        yield return ("dns", ["on", "on", "off"]);
        if (!hasTraffic)
            yield break;
        if (Number > 0)
            yield return ("mtu", ["1300", "1400"]);
        if (Number > 0 && IsRouted)
            yield return ("encrypted", ["on", "off"]);
        if (!HasNat)
            yield return ("host_access", ["on", "on", "off"]);
        else if (!SuitsOldHosts)
            yield return ("nat_allow", ["10.0.0.48/29", "10.0.0.51"]);
    }

    public static T Pick<T>(Random random, params IReadOnlyList<T> values) => values[random.Next(values.Count)];
}
