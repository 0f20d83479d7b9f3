namespace IpvlanActors.Cni;

/// <summary>The parameters of a CNI invocation, read from the environment.</summary>
/// <param name="Args">CNI_ARGS.</param>
/// <param name="Path">CNI_PATH, the search path for delegated plugins.</param>
internal sealed record CniInvocation(
    string Command,
    string ContainerId,
    string Netns,
    string IfName,
    string Args,
    string Path
)
{
    private const int MaxIfNameLength = 15;

    /// <summary>The required variables of each command. Other variables are not validated.</summary>
    private static readonly Dictionary<string, string[]> RequiredVariables = new()
    {
        ["ADD"] = ["CNI_CONTAINERID", "CNI_NETNS", "CNI_IFNAME"],
        ["CHECK"] = ["CNI_CONTAINERID", "CNI_NETNS", "CNI_IFNAME"],
        ["DEL"] = ["CNI_CONTAINERID", "CNI_IFNAME"],
        ["GC"] = [],
        ["STATUS"] = [],
        ["VERSION"] = [],
    };

    /// <exception cref="CniException">A parameter is missing or invalid.</exception>
    public static CniInvocation Read(Func<string, string?> getVariable)
    {
        var call = new CniInvocation(
            Get("CNI_COMMAND"),
            Get("CNI_CONTAINERID"),
            Get("CNI_NETNS"),
            Get("CNI_IFNAME"),
            Get("CNI_ARGS"),
            Get("CNI_PATH")
        );
        if (!RequiredVariables.TryGetValue(call.Command, out var requiredVariables))
        {
            throw new CniException(
                CniCode.Environment,
                $"CNI_COMMAND: unknown command '{call.Command}'. Must be one of "
                    + $"{string.Join(", ", RequiredVariables.Keys)}"
            );
        }

        if (requiredVariables.Where(n => Get(n).Length == 0).ToArray() is { Length: > 0 } missing)
        {
            throw new CniException(
                CniCode.Environment,
                $"missing environment variables for {call.Command}: {string.Join(", ", missing)}"
            );
        }

        if (requiredVariables.Length == 0)
            return call with { ContainerId = "" }; // Unvalidated, and it would be sent in an HTTP header.
        call.Validate();
        return call;

        string Get(string name) => getVariable(name) ?? "";
    }

    private void Validate()
    {
        if (!char.IsAsciiLetterOrDigit(ContainerId[0]) || !ContainerId.All(IsNameCharacter))
        {
            throw new CniException(
                CniCode.Environment,
                $"CNI_CONTAINERID: invalid value '{ContainerId}'. It must start with a letter or digit and contain "
                    + "only letters, digits, '_', '.' and '-'"
            );
        }

        if (IfName.Length > MaxIfNameLength || IfName is "." or ".." || !IfName.All(IsNameCharacter))
        {
            throw new CniException(
                CniCode.Environment,
                $"CNI_IFNAME: invalid interface name '{IfName}'. It must be 1 to {MaxIfNameLength} characters long and "
                    + "contain only letters, digits, '_', '.' and '-'"
            );
        }
    }

    private static bool IsNameCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-';
}

/// <summary>The standard streams and environment of a plugin invocation.</summary>
internal sealed record CniEnvironment(Stream Input, Stream Output, Func<string, string?> Variable)
{
    /// <summary>The stream for user-facing warnings, which the protocol has no field for.</summary>
    public Stream Warnings { get; init; } = Stream.Null;

    /// <summary>The mount point of procfs, which shows whether the process runs in a user namespace.</summary>
    public string ProcPath { get; init; } = "/proc";

    /// <summary>
    /// The timeout for a response from ipvland. Slightly longer than the daemon's own command timeout.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(60);
}
