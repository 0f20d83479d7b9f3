namespace IpvlanActors.Cni.Node;

/// <summary>
/// Defers a CNI DEL while ipvland is down by writing a marker file next to the daemon's socket. ipvland reads the
/// markers at startup. Without them it would detect destroyed namespaces, but not running containers that were
/// disconnected from a network.
/// </summary>
internal static class DeferredEndpointRemover
{
    /// <summary>
    /// Appended to the socket path to name the directory of pending removals. The daemon uses the same suffix.
    /// </summary>
    private const string Suffix = ".removed";

    public static string GetMarkerDirectory(string socket) => socket + Suffix;

    /// <summary>
    /// Removes an endpoint. If the node is down, writes a marker and retries once, in case the node has just started
    /// and missed the marker.
    /// </summary>
    /// <returns>False if the node has no such endpoint.</returns>
    public static bool Remove(NodeApi node, string socket, string network, string endpoint)
    {
        try
        {
            return node.Remove(endpoint, network);
        }
        catch (CniException e) when (e.IsNodeUnreachable)
        {
            var marker = WriteMarker(socket, network, endpoint);
            try
            {
                node.Remove(endpoint, network);
                File.Delete(marker);
            }
            catch (CniException retryError) when (retryError.IsNodeUnreachable)
            {
                // ipvland is still down. At its next start it finds the marker file and removes the endpoint.
            }

            return true;
        }
    }

    /// <returns>The path of the marker file.</returns>
    private static string WriteMarker(string socket, string network, string endpoint)
    {
        try
        {
            Directory.CreateDirectory(
                GetMarkerDirectory(socket),
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            );
            // Escaping leaves valid network names unchanged and prevents path traversal with invalid ones.
            var file = Path.Combine(GetMarkerDirectory(socket), $"{Uri.EscapeDataString(network)}@{endpoint}");
            File.WriteAllBytes(file, []);
            return file;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CniException(
                CniCode.TryAgain,
                $"failed to remove endpoint {endpoint} from network {network}: ipvland is unreachable, and the pending "
                    + $"removal could not be saved in {GetMarkerDirectory(socket)}"
            );
        }
    }
}
