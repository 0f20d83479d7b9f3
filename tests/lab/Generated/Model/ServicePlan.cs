using System.Net;

namespace IpvlanActors.Tests.Lab.Generated.Model;

/// <summary>One entry of a network's <c>service_address</c> option.</summary>
/// <param name="Member">An alias, or a label as <c>KEY=VALUE</c>.</param>
/// <param name="Port">The port on which a ready member listens, or null for any.</param>
internal sealed record ServicePlan(NetworkPlan Network, IPAddress Address, string Member, int? Port = null)
{
    /// <summary>Whether the holder's host has the address, instead of the holder.</summary>
    public bool IsOnHost => Network.HasNat;

    /// <summary>Whether other hosts have a route to the address.</summary>
    public bool IsRouted => Network.IsRouted && !IsOnHost;

    public string Entry => $"{(Port is { } port ? $"{new IPEndPoint(Address, port)}" : $"{Address}")}@{Member}";

    /// <summary>Whether the container is a member. With NAT, it must also publish a port in this network.</summary>
    public bool IsReady(Party container) =>
        container.Networks.Contains(Network.Name)
        && (Member == container.Alias || Member == $"tier={container.Tier}")
        && (!IsOnHost || (container.PublishedPort is not null && container.Networks.First() == Network.Name));

    public override string ToString() => $"{Address} of {Network.Name}";
}
