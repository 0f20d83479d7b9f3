using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Decides whose names a client can resolve. See actors/design/dns.md. Not thread-safe.</summary>
internal sealed class NameVisibility(ReadModels models, ZoneNetworks networks)
{
    private PolicyCompiler? _policy;

    /// <summary>Returns whether a client may see an entry. Its own networks need no allocation.</summary>
    /// <param name="network">The entry's network.</param>
    public bool Includes(EncodedEntry entry, ZoneNetwork network, DnsScope scope)
    {
        var isMember = false;
        foreach (var id in scope.Networks)
            isMember |= ReferenceEquals(networks.Find(id), network);
        var isLocal = entry.Host == models.View.Current.Host.Id;
        if (network.Spec.IsIsolated || scope.IsLocalOnly)
            return isMember && isLocal;
        if (!isLocal && models.IsHostDown(entry.Host))
            return false;
        return scope.IsContainer
            ? isMember || IsOpen(scope, network) || CanReach(scope, entry, network)
            : !network.Spec.Internal;
    }

    /// <summary>Decides the common case without searching for the container's endpoints.</summary>
    private bool IsOpen(DnsScope scope, ZoneNetwork network)
    {
        foreach (var id in scope.Networks)
        {
            if (networks.Find(id) is { Spec.IsIsolated: false } own && NatReach.IsOpen(own.Spec, network.Spec))
                return true;
        }

        return false;
    }

    /// <summary>Considers all endpoints of the container, including those in networks without <c>dns=on</c>.</summary>
    private bool CanReach(DnsScope scope, EncodedEntry target, ZoneNetwork network)
    {
        var endpoints = models.View.Current.Endpoints;
        return scope.Endpoints is [var first, ..]
            && endpoints.GetValueOrDefault(first)?.Sandbox is { } sandbox
            && endpoints.Values.Any(e => IsIn(e, sandbox) && CanReach(e, target, network));
    }

    /// <summary>The inode of a Docker container's namespace can be unknown.</summary>
    private static bool IsIn(EndpointState endpoint, Sandbox sandbox) =>
        endpoint is { IsJoined: true, Sandbox: { } own }
        && own.BootId == sandbox.BootId
        && (own.Inode == 0 || sandbox.Inode == 0 ? own.Path == sandbox.Path : own.Inode == sandbox.Inode);

    private bool CanReach(EndpointState client, EncodedEntry target, ZoneNetwork network)
    {
        if (networks.Find(client.Network) is not { Spec.IsIsolated: false } own)
            return false;
        if (NatReach.IsOpen(own.Spec, network.Spec))
            return true;
        var source = DirectoryEntry.From(models.View.Current.Host.Id ?? default, client, client.Sandbox!.BootId);
        return (
                network.Spec.HasNat
                && !own.Spec.Internal
                && source.AllAddresses.Any(a => NatReach.IsOpen(a.Address, network.Spec))
            )
            || (
                NatReach.Allows(own.Spec, network.Spec)
                && target.Parse() is { } entry
                && GetPolicy().HasRule(source with { Network = own.Id }, entry with { Network = network.Id })
            );
    }

    private PolicyCompiler GetPolicy()
    {
        var input = models.Policy.GetInput();
        if (_policy is null || (_policy.Input.Rules, _policy.Input.Names) != (input.Rules, input.Names))
            _policy = new(input with { Endpoints = [] });
        return _policy;
    }
}
