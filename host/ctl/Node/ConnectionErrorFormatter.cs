using System.Net.Sockets;

namespace IpvlanActors.Ctl.Node;

/// <summary>Explains why the node is unreachable and how to fix it.</summary>
internal static class ConnectionErrorFormatter
{
    private const string StartHint =
        "Start ipvland with 'systemctl start ipvland' or './host/run', or specify another socket with --socket";

    public static string Format(string socket, Exception? cause) =>
        cause switch
        {
            SocketException { SocketErrorCode: SocketError.AccessDenied } =>
                $"{socket}: permission denied. Run ipvlanctl as root or as a member of the group set in "
                    + "ipvland.api.group, or specify another socket with --socket",
            SocketException { SocketErrorCode: SocketError.ConnectionRefused } when File.Exists(socket) =>
                $"{socket}: connection refused (ipvland is not listening). {StartHint}",
            SocketException when !File.Exists(socket) => $"{socket}: no such file. {StartHint}",
            SocketException other => $"{socket}: {FormatSocketError(other)}. {StartHint}",
            ArgumentException => $"{socket}: invalid socket path (maximum 107 bytes). Specify another with --socket",
            TimeoutException =>
                $"{socket}: timed out waiting for a response. Check the ipvland log and run 'ipvlanctl doctor'",
            _ => $"{socket}: connection closed before the response was complete. Check the ipvland log to see whether "
                + "it restarted",
        };

    private static string FormatSocketError(SocketException error) =>
        char.ToLowerInvariant(error.Message[0]) + error.Message[1..];
}
