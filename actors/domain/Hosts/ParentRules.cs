namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// Resolves a network's parent link on this host. An existing link is used as is, regardless of its name. A missing
/// <c>NAME.ID</c> becomes a VLAN on NAME. A network without a parent gets a dummy link.
/// </summary>
public static class ParentRules
{
    /// <param name="hostName">This host's name, for <c>parent@HOST</c>.</param>
    /// <param name="defaultRouteLink">The link of the default route, for <c>parent=auto</c>.</param>
    public static (ParentLink? Link, Refusal? Refusal) Resolve(
        NetworkId network,
        NetworkSpec spec,
        string hostName,
        LinkName? defaultRouteLink,
        ObservedKernel kernel
    )
    {
        if (spec.IsIsolated)
            return (ParentLink.Dummy(Ownership.DummyName(network)), null);
        var text = spec.Parents.ForHost(hostName);
        if (text.Length == 0)
        {
            return Refuse(
                RefusalCodes.ParentMissing,
                $"network {spec.Name} has no parent interface for host {hostName}. Set '-o "
                    + $"parent@{hostName}=LINK', or '-o parent=LINK' for all hosts, with 'ipvlanctl network update'."
            );
        }

        if (spec.Parents.InContainer)
        {
            return LinkName.TryParse(text, out var name)
                ? (ParentLink.InContainer(name), null)
                : Refuse(RefusalCodes.ParentInvalid, $"parent {text} is not a valid interface name.");
        }

        // A name such as auto.30 refers to a link if that link or its base exists.
        if (ParentSelector.Parse(text) is not { } selector || (selector.Vlan.Length > 0 && IsLinkName(text, kernel)))
            return ResolveByName(text, kernel, spec.ParentLinkType);
        var (link, refusal) = Select(selector, text, defaultRouteLink, kernel);
        if (link is null)
            return (null, refusal);
        return selector.Vlan.Length == 0
            ? ResolveExisting(link.Name, link, kernel, spec.ParentLinkType)
            : ResolveByName($"{link.Name}{selector.Vlan}", kernel, spec.ParentLinkType);
    }

    /// <summary>Resolves a name to an existing link or to a VLAN to create.</summary>
    /// <param name="type">See <see cref="NetworkSpec.ParentLinkType"/>.</param>
    public static (ParentLink? Link, Refusal? Refusal) ResolveByName(string text, ObservedKernel kernel, LinkType? type)
    {
        if (!LinkName.TryParse(text, out _))
            return Refuse(RefusalCodes.ParentInvalid, $"parent {text} is not a valid interface name.");
        return kernel.FindLinkByAnyName(text) is { } found
            ? ResolveExisting(found.Name, found, kernel, type)
            : ResolveVlan(text, kernel, type);
    }

    /// <summary>Resolves the parent link inside a container, for <c>parent_in=container</c>.</summary>
    /// <param name="parent">The parent name configured for this host.</param>
    public static (LinkName? Link, Refusal? Refusal) ResolveInSandbox(
        ObservedSandbox sandbox,
        NetworkSpec spec,
        LinkName parent,
        HostView view
    )
    {
        var path = sandbox.Sandbox.Path;
        if (!sandbox.Exists)
        {
            return RefuseInSandbox(
                RefusalCodes.SandboxInvalid,
                $"namespace {path} not found: the container has exited."
            );
        }
        if (parent.Value == ParentChoice.Auto && sandbox.DefaultLink is null)
        {
            return RefuseInSandbox(
                RefusalCodes.ParentMissing,
                $"cannot resolve parent=auto: {path} has no default route through an interface of its own. Add one "
                    + "first, or create the network with '-o parent=LINK'."
            );
        }

        var name = parent.Value == ParentChoice.Auto ? sandbox.DefaultLink!.Value : parent;
        if (sandbox.Link(name) is not { } link)
        {
            return RefuseInSandbox(
                RefusalCodes.ParentMissing,
                $"parent {name} of network {spec.Name} was not found in {path}. Create the interface before joining: "
                    + "ipvland does not create parents or VLANs inside a container."
            );
        }

        if (link.Kind == "ipvlan")
        {
            return RefuseInSandbox(
                RefusalCodes.ParentInvalid,
                $"parent {name} in {path} is itself an ipvlan interface. The kernel would use its underlying interface "
                    + "in another namespace and change the ipvlan mode there. Use a non-ipvlan parent."
            );
        }

        return FindModeConflict(sandbox, spec, name, view) is { } other
            ? RefuseInSandbox(RefusalCodes.ParentInUse, ParentUsageIndex.FormatConflict(spec, name.Value, other))
            : (name, null);
    }

    /// <summary>
    /// Finds a network that uses the same parent in this namespace with a different mode or flag. A namespace can have
    /// several paths, so its endpoints are also matched by link alias.
    /// </summary>
    private static NetworkSpec? FindModeConflict(
        ObservedSandbox sandbox,
        NetworkSpec spec,
        LinkName parent,
        HostView view
    ) =>
        view
            .Endpoints.Values.Where(e =>
                e.IsJoined
                && e.Parent == parent
                && (
                    e.Sandbox == sandbox.Sandbox
                    || sandbox.Slaves.Any(s => s.Link.Alias == Ownership.SlaveAlias(e.Network, e.Endpoint))
                )
            )
            .Select(e => view.Networks.GetValueOrDefault(e.Network)?.Spec)
            .FirstOrDefault(s => s is not null && s.LinkType.SharedMode != spec.LinkType.SharedMode);

    private static bool IsLinkName(string text, ObservedKernel kernel) =>
        (kernel.FindLinkByAnyName(text) ?? kernel.FindLinkByAnyName(text[..text.LastIndexOf('.')])) is not null;

    private static (ObservedLink? Link, Refusal? Refusal) Select(
        ParentSelector selector,
        string text,
        LinkName? defaultRouteLink,
        ObservedKernel kernel
    )
    {
        if (selector.Subnet is not { } subnet)
        {
            return defaultRouteLink is { } name && kernel.Link(name) is { } link
                ? (link, null)
                : Fail(RefusalCodes.ParentMissing, "this host has no default route. Add one, or use '-o parent=LINK'");
        }

        var links = kernel
            .Addresses.Where(a => subnet.Contains(a.Address.Address))
            .Select(a => kernel.Link(a.LinkIndex))
            .OfType<ObservedLink>()
            .Where(l =>
                l is { IsLoopback: false, Kind: not "ipvlan" } && !Ownership.IsSlaveAlias(l.Alias, out _, out _)
            )
            .DistinctBy(l => l.Index)
            .ToList();
        return links switch
        {
            [var only] => (only, null),
            [] => Fail(
                RefusalCodes.ParentMissing,
                $"no interface of this host has an address in {subnet}. Add one, or use '-o parent@HOST=LINK'"
            ),
            _ => Fail(
                RefusalCodes.ParentInvalid,
                $"{string.Join(" and ", links.Select(l => l.Name))} have addresses in {subnet}. Use a smaller subnet, "
                    + "or '-o parent@HOST=LINK'"
            ),
        };

        (ObservedLink?, Refusal?) Fail(string code, string cause) =>
            (null, new(code, $"cannot resolve parent={text}: {cause}."));
    }

    private static (LinkName? Link, Refusal? Refusal) RefuseInSandbox(string code, string text) =>
        (null, new(code, text));

    private static (ParentLink? Link, Refusal? Refusal) ResolveExisting(
        LinkName name,
        ObservedLink found,
        ObservedKernel kernel,
        LinkType? type
    )
    {
        if (ParentObstacle.Find(found, kernel, type) is { } obstacle)
            return (null, obstacle.ToRefusal());
        if (
            found.Kind == "vlan"
            && found.Alias == Ownership.VlanAlias
            && found.Vlan is { } id
            && kernel.Link(found.ParentIndex) is { } baseLink
        )
        {
            return (ParentLink.SubInterface(name, baseLink.Name, id), null);
        }

        return (ParentLink.Given(name), null);
    }

    private static (ParentLink? Link, Refusal? Refusal) ResolveVlan(string text, ObservedKernel kernel, LinkType? type)
    {
        var dot = text.LastIndexOf('.');
        if (dot <= 0)
        {
            return Refuse(
                RefusalCodes.ParentMissing,
                $"parent {text} was not found on the host (invalid subinterface vlan name, example formatting is "
                    + "eth0.10). Create the network with an existing interface or LINK.VLAN as its parent. If names "
                    + "differ between hosts, use '-o parent=auto' or '-o parent@HOST=LINK'. To change the parent of an "
                    + "existing network, run 'ipvlanctl network update'."
            );
        }

        var (baseName, idText) = (text[..dot], text[(dot + 1)..]);
        if (
            !int.TryParse(
                idText,
                System.Globalization.NumberStyles.AllowLeadingSign,
                System.Globalization.CultureInfo.InvariantCulture,
                out var number
            )
        )
        {
            return Refuse(
                RefusalCodes.ParentInvalid,
                $"parent {text}: unable to parse a valid vlan id from '{idText}' (ex. eth0.10 for vlan 10)."
            );
        }

        if (!VlanId.TryCreate(number, out var id))
        {
            return Refuse(
                RefusalCodes.ParentInvalid,
                $"parent {text}: vlan id must be between {VlanId.Min}-{VlanId.Max}, received: {number}."
            );
        }

        if (kernel.FindLinkByAnyName(baseName) is not { } baseLink)
        {
            return Refuse(
                RefusalCodes.ParentMissing,
                $"parent {text}: base interface {baseName} was not found on the host. Create it first, or use a "
                    + "different parent."
            );
        }

        if (baseLink.Name.Value != baseName) // Alternative names resolve to the same VLAN.
            return ResolveByName($"{baseLink.Name}.{id}", kernel, type);
        if (baseLink.IsLoopback || !baseLink.IsEthernet)
        {
            var kind = baseLink.IsLoopback ? "loopback" : "non-Ethernet";
            return Refuse(
                RefusalCodes.ParentInvalid,
                $"parent {text}: cannot create a VLAN on {kind} interface {baseName}. Use an Ethernet interface."
            );
        }

        if (!baseLink.Up)
        {
            return Refuse(
                RefusalCodes.ParentDown,
                $"parent {text}: cannot bring up the VLAN because base interface {baseName} is down. Run 'ip link set "
                    + $"{baseName} up', then retry."
            );
        }

        if (
            kernel.Links.FirstOrDefault(l => l.Kind == "vlan" && l.ParentIndex == baseLink.Index && l.Vlan == id) is
            { } existingVlan
        )
        {
            return Refuse(
                RefusalCodes.ParentInUse,
                $"parent {text}: VLAN {id} on {baseName} already exists as {existingVlan.Name}. Use '-o "
                    + $"parent={existingVlan.Name}'."
            );
        }

        return (ParentLink.SubInterface(LinkName.Parse(text), baseLink.Name, id), null);
    }

    private static (ParentLink? Link, Refusal? Refusal) Refuse(string code, string text) => (null, new(code, text));
}
