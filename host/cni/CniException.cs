namespace IpvlanActors.Cni;

/// <summary>
/// An error reported to the container runtime. The operation had no effect unless <see cref="IsOutcomeUnknown"/> is
/// set.
/// </summary>
internal sealed class CniException(int code, string message, string details = "") : Exception(message)
{
    public int Code { get; } = code;

    public string Details { get; } = details;

    /// <summary>The node's error code, or empty if the error did not come from the node.</summary>
    public string Reason { get; init; } = "";

    /// <summary>All error messages combined, for protocols with a single error field.</summary>
    public string FullMessage
    {
        get => field.Length > 0 ? field : Message;
        init;
    } = "";

    /// <summary>Whether the request was sent but its outcome is unknown.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>Whether the node is unreachable or closed the connection.</summary>
    public bool IsNodeUnreachable { get; init; }
}

/// <summary>Error codes. Those below 100 are defined by the CNI specification; the rest are ours.</summary>
internal static class CniCode
{
    /// <summary>The CNI version is unsupported or too old for the command.</summary>
    public const int IncompatibleVersion = 1;

    /// <summary>The configuration contains an unsupported key or value.</summary>
    public const int Unsupported = 2;

    /// <summary>The container does not exist, so the runtime has nothing to clean up.</summary>
    public const int ContainerUnknown = 3;

    /// <summary>A CNI environment variable is missing or invalid.</summary>
    public const int Environment = 4;

    /// <summary>An I/O operation failed.</summary>
    public const int Io = 5;

    /// <summary>The input could not be decoded.</summary>
    public const int DecodingFailure = 6;

    /// <summary>The network configuration is invalid.</summary>
    public const int InvalidConfiguration = 7;

    /// <summary>The node is unreachable or temporarily unavailable. Retry later.</summary>
    public const int TryAgain = 11;

    /// <summary>No container can be added, and existing containers may have limited connectivity.</summary>
    public const int LimitedConnectivity = 51;

    /// <summary>The address, interface or attachment already exists.</summary>
    public const int Conflict = 100;

    /// <summary>CHECK found missing or different configuration.</summary>
    public const int CheckFailed = 101;

    /// <summary>The kernel rejected the operation.</summary>
    public const int Kernel = 102;

    /// <summary>Any other error.</summary>
    public const int Other = 103;
}
