using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

public sealed partial class IpvlanClient
{
    /// <summary>
    /// Lists the endpoints of all hosts. The responding host uses its own copy, so the call also succeeds while other
    /// hosts are unreachable.
    /// </summary>
    /// <param name="network">The network to filter by, or empty for all networks.</param>
    /// <exception cref="IpvlanRefusedException">The network does not exist, or the host runs version 0.9.</exception>
    public async Task<ClusterEndpoints> AllEndpoints(string network = "", CancellationToken cancel = default)
    {
        var (endpoints, warnings, after) = (new List<ClusterEndpoint>(), new List<string>(), "");
        do
        {
            var request = new Wire.Request
            {
                Directory = new() { Network = network, After = after },
            };
            var page = Require((await SendQuery(request, cancel)).Directory);
            endpoints.AddRange(page.Endpoints.Select(FromWire.ClusterEndpoint));
            warnings.AddRange(page.Warnings);
            after = page.Next;
        } while (after.Length > 0);
        return new() { Endpoints = endpoints, Warnings = warnings };
    }
}
