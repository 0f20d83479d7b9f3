using System.Globalization;
using System.Text;
using Tmds.Linux;

namespace IpvlanActors.Cni.Node;

/// <summary>
/// Sends one HTTP/1.0 request over a blocking connection to the node's Unix socket. Starting HttpClient would take
/// longer than the rest of the invocation.
/// </summary>
/// <param name="asker">The caller on whose behalf the plugin acts. The node records it in the journal.</param>
internal sealed class NodeSocket(string path, TimeSpan patience, string asker)
{
    /// <returns>The status, the body, and the Retry-After value in seconds, if present.</returns>
    /// <exception cref="CniException">
    /// The node is unreachable, or did not respond (<see cref="CniException.IsUnsure"/>).
    /// </exception>
    public (int Status, byte[] Body, int? Later) Send(string method, string target, byte[] body)
    {
        using var socket = Connect();
        try
        {
            var head = Encoding.ASCII.GetBytes(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{method} {target} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: "
                        + $"{body.Length}\r\nIpvland-For: {asker}\r\n\r\n"
                )
            );
            socket.Send([.. head, .. body]);
            return Read(Drain(socket)) ?? throw Broken(path, "connection closed before the response was complete");
        }
        catch (LibCException e)
        {
            throw e.Number == LibC.EAGAIN
                ? Broken(
                    path,
                    string.Create(CultureInfo.InvariantCulture, $"timed out after {patience.TotalSeconds:0} s"),
                    isGone: false
                )
                : Broken(path, $"connection lost ({e.Message})");
        }
    }

    private UnixSocket Connect()
    {
        try
        {
            return new(path, patience);
        }
        catch (LibCException e)
        {
            var why =
                e.Number == LibC.EACCES ? "permission denied; root is required"
                : e.Number == LibC.ECONNREFUSED ? "connection refused"
                : e.Number == LibC.ENOENT ? "no such file"
                : e.Message;
            throw new CniException(
                CniCode.TryAgain,
                $"ipvland is unreachable at {path} ({why}). Start it with 'systemctl start ipvland', or set \"socket\" "
                    + "in the network configuration"
            )
            {
                IsGone = true,
            };
        }
    }

    private static byte[] Drain(UnixSocket socket)
    {
        var buffer = new byte[8192];
        for (var length = 0; ; )
        {
            if (length == buffer.Length)
                Array.Resize(ref buffer, 2 * length);
            var read = socket.Receive(buffer.AsSpan(length));
            if (read == 0)
                return buffer[..length];
            length += read;
        }
    }

    /// <returns>The parsed response, or null if it is incomplete.</returns>
    private static (int Status, byte[] Body, int? Later)? Read(byte[] answer)
    {
        var end = answer.AsSpan().IndexOf("\r\n\r\n"u8);
        if (end < 0)
            return null;
        var lines = Encoding.ASCII.GetString(answer, 0, end).Split("\r\n");
        var words = lines[0].Split(' ');
        var body = answer[(end + 4)..];
        var said = Header(lines, "Content-Length:");
        var isWhole = said is null || said == body.Length.ToString(CultureInfo.InvariantCulture);
        return isWhole && words.Length > 1 && Number(words[1]) is { } status
            ? (status, body, Number(Header(lines, "Retry-After:")))
            : null;
    }

    private static int? Number(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? Header(string[] lines, string name) =>
        Array.Find(lines, l => l.StartsWith(name, StringComparison.OrdinalIgnoreCase))?[name.Length..].Trim();

    private static CniException Broken(string path, string why, bool isGone = true) =>
        new(CniCode.TryAgain, $"no response from ipvland at {path}: {why}. Check the ipvland log")
        {
            IsUnsure = true,
            IsGone = isGone,
        };
}
