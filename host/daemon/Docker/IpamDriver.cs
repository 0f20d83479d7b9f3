using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime;

namespace IpvlanActors.Daemon.Docker;

/// <summary>
/// Implements the IpamDriver methods with addresses that are unique across the cluster. Docker requests an address
/// before it creates the endpoint, so the address is reserved until then.
/// </summary>
internal sealed class IpamDriver(AskNode ask, ReadModels models, PendingPools pools, Action doubt)
{
    public const string Space = "ipvland";
    private const string NetworkKey = "network";
    private const string TypeKey = "RequestAddressType";
    private const string Gateway = "com.docker.network.gateway";

    private readonly ReplayedAddresses _replayed = new();

    public async Task<JsonObject?> Answer(string method, string body) =>
        method switch
        {
            // The journal needs no replay, but requesting it makes dockerd load the plugin at startup and report what
            // it cleans up. Replayed requests get the same results as before.
            "GetCapabilities" => new() { ["RequiresMACAddress"] = false, ["RequiresRequestReplay"] = true },
            "GetDefaultAddressSpaces" => new()
            {
                ["LocalDefaultAddressSpace"] = Space,
                ["GlobalDefaultAddressSpace"] = Space + "-global",
            },
            "RequestPool" => await RequestPool(
                JsonSerializer.Deserialize(body, DockerJson.Default.RequestPoolCall) ?? throw new JsonException("null")
            ),
            "ReleasePool" => ReleasePool(Call(body)),
            "RequestAddress" => await RequestAddress(Call(body)),
            "ReleaseAddress" => await ReleaseAddress(Call(body)),
            _ => null,
        };

    private static IpFamily FamilyOf(RequestPoolCall call) => call.V6 ? IpFamily.V6 : IpFamily.V4;

    private static AddressCall Call(string body) =>
        JsonSerializer.Deserialize(body, DockerJson.Default.AddressCall) ?? throw new JsonException("null");

    private async Task<JsonObject> RequestPool(RequestPoolCall call)
    {
        var name = call.Options?.GetValueOrDefault(NetworkKey, "") ?? "";
        var subnet =
            name.Length > 0 ? Existing(name, call)
            : !string.IsNullOrEmpty(call.Pool) ? Read(call.Pool)
            : (await ask.Granted<SubnetReply>(new ChooseSubnetCommand(FamilyOf(call), [.. pools.Subnets]))).Subnet;
        Prefix? range = string.IsNullOrEmpty(call.SubPool) ? null : Read(call.SubPool);
        var id = new PoolId(subnet, range, name);
        if (name.Length == 0 || string.IsNullOrEmpty(call.Pool))
            pools.Add(id);
        if (NetworkOf(id) is { } network)
            Expect(network);
        return new()
        {
            ["PoolID"] = id.ToString(),
            ["Pool"] = subnet.ToString(),
            ["Data"] = new JsonObject(),
        };
    }

    private void Expect(NetworkId network)
    {
        var view = models.View.Current;
        if (view.Networks.GetValueOrDefault(network)?.Binding is not null)
            _replayed.Expect(view.Endpoints.Values.Where(e => e.Network == network && e.IsHandedOver));
    }

    /// <summary>
    /// Returns a subnet of an existing network. dockerd retries indefinitely while the offered subnet overlaps a host
    /// route, as an L3 subnet does. The second request therefore fails and asks for an explicit subnet.
    /// </summary>
    private Prefix Existing(string name, RequestPoolCall call)
    {
        var (id, unknown) = References.Network(name, models);
        if (unknown is not null)
            throw new RefusedException(new(unknown));
        var family = FamilyOf(call);
        var subnets = SpecOf(id)!.SubnetsOf(family).Select(s => s.Prefix).ToList();
        if (!string.IsNullOrEmpty(call.Pool))
        {
            var asked = Read(call.Pool);
            return subnets.Contains(asked)
                ? asked
                : throw Refuse(
                    RefusalCodes.SubnetInvalid,
                    $"--subnet {asked} is not a subnet of network {name}. Use one of its subnets: "
                        + $"{string.Join(", ", subnets)}."
                );
        }

        if (subnets.Count == 0)
            throw Refuse(RefusalCodes.NoFamily, $"network {name} has no {family.Name()} subnet.");
        var offered = pools.Subnets;
        var free = subnets.Where(s => !offered.Contains(s)).ToList();
        return free.Count > 0
            ? free[0]
            : throw Refuse(
                RefusalCodes.SubnetTaken,
                $"Docker cannot select a subnet of network {name} automatically, because this host already has routes "
                    + $"to it. Add '--subnet {subnets[0]}'."
            );
    }

    private JsonObject ReleasePool(AddressCall call)
    {
        if (PoolId.TryParse(call.PoolID, out var pool))
            pools.Remove(pool.Subnet);
        return [];
    }

    private async Task<JsonObject> RequestAddress(AddressCall call)
    {
        if (!PoolId.TryParse(call.PoolID, out var pool))
            throw Refuse(RefusalCodes.NetworkUnknown, $"{call.PoolID} is not an ipvland address pool.");
        Ip? wanted =
            string.IsNullOrEmpty(call.Address) ? null
            : Ip.TryParse(call.Address, out var ip) ? ip
            : throw Refuse(RefusalCodes.AddressInvalid, $"{call.Address} is not an IP address.");
        var isGateway = call.Options?.GetValueOrDefault(TypeKey) == Gateway;
        if (
            NetworkOf(pool) is { } network
            && SpecOf(network)?.Subnets.FirstOrDefault(s => s.Prefix == pool.Subnet) is { } subnet
        )
        {
            if (isGateway)
                return Address(GatewayOf(subnet, wanted), pool.Subnet);
            if (wanted is { } aux && subnet.Reserved.ContainsValue(aux))
                return Address(aux, pool.Subnet);
            if (wanted is { } again && _replayed.Take(again))
                return Address(again, pool.Subnet);
            var reserved = await ask.Granted<AddressReply>(
                new ReserveAddressCommand(network.Value, pool.Subnet.Family, wanted)
            );
            return new() { ["Address"] = reserved.Address.ToString(), ["Data"] = new JsonObject() };
        }

        // The network does not exist yet and is validated on creation. No container address is requested before then.
        if (!isGateway && wanted is null)
        {
            throw Refuse(
                RefusalCodes.NetworkUnknown,
                $"no ipvland network has subnet {pool.Subnet}, and the ipvland IPAM driver does not support other "
                    + "network drivers. Add '-d ipvland', or use another --ipam-driver."
            );
        }

        if (isGateway && wanted is not null)
            pools.GiveGateway(pool.Subnet);
        return Address(wanted ?? First(pool.Subnet), pool.Subnet);
    }

    private static Ip GatewayOf(SubnetSpec subnet, Ip? wanted) =>
        wanted is null || wanted == subnet.Gateway || subnet.Gateway is null
            ? wanted ?? subnet.Gateway ?? subnet.FirstUsable
            : throw Refuse(
                RefusalCodes.GatewayInvalid,
                $"--gateway {wanted} conflicts with the existing gateway {subnet.Gateway} of subnet {subnet.Prefix}. "
                    + "Omit --gateway."
            );

    private static Ip First(Prefix subnet) =>
        new SubnetSpec(subnet, null, null, ImmutableSortedDictionary<string, Ip>.Empty, IsDefault: false).FirstUsable;

    private async Task<JsonObject> ReleaseAddress(AddressCall call)
    {
        if (
            !PoolId.TryParse(call.PoolID, out var pool)
            || !Ip.TryParse(call.Address, out var ip)
            || NetworkOf(pool) is not { } network
        )
        {
            return [];
        }

        var state = models.View.Current.Networks.GetValueOrDefault(network);
        if (state?.ReservationOf(ip) is not null)
            await ask.Granted<AddressReply>(new ReleaseReservationCommand(network.Value, ip));
        else if (state?.BlockOf(ip)?.Value.Used.ContainsKey(ip) == true)
            doubt();
        return [];
    }

    private NetworkId? NetworkOf(PoolId pool)
    {
        if (pool.Network.Length > 0)
            return References.Network(pool.Network, models) is { Refusal: null } found ? found.Network : null;
        foreach (var (id, network) in models.View.Current.Networks)
        {
            if (network.Spec!.Subnets.Any(s => s.Prefix == pool.Subnet))
                return id;
        }

        return null;
    }

    private NetworkSpec? SpecOf(NetworkId id) =>
        models.View.Current.Networks.GetValueOrDefault(id)?.Spec
        ?? models.Catalogue.Current.Networks.GetValueOrDefault(id)?.Spec;

    private static JsonObject Address(Ip ip, Prefix subnet) =>
        new() { ["Address"] = new InterfaceAddress(ip, subnet.Length).ToString(), ["Data"] = new JsonObject() };

    private static Prefix Read(string text) =>
        Prefix.TryParse(text, out var prefix)
            ? prefix
            : throw Refuse(RefusalCodes.SubnetInvalid, $"invalid subnet {text}. Use CIDR, such as 192.168.1.0/24.");

    private static RefusedException Refuse(string code, string text) => new(new Refused(new Refusal(code, text)));
}
