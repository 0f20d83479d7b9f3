namespace IpvlanActors.Ctl;

/// <summary>Stable exit codes for scripts. After Ctrl-C the shell reports 130 (terminated by SIGINT).</summary>
internal static class ExitCode
{
    public const int Success = 0;

    /// <summary>The node refused the request, or <c>doctor</c> found an error.</summary>
    public const int Refused = 1;

    /// <summary>The command line is invalid. No request was sent.</summary>
    public const int Usage = 2;

    public const int Unreachable = 3;

    /// <summary>A withdrawal of access is recorded, but a host may still admit what it should stop.</summary>
    public const int NotInForce = 4;
}
