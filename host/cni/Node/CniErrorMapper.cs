using IpvlanActors.Api;

namespace IpvlanActors.Cni.Node;

/// <summary>Maps node errors to CNI error codes according to how the runtime should react.</summary>
internal static class CniErrorMapper
{
    public static CniException ToError(int status, IReadOnlyList<ProblemReason> reasons) =>
        new(
            MapCode(status, reasons[0].Code),
            reasons[0].Text,
            string.Join("; ", reasons.Skip(1).Select(r => r.Text).Append(reasons[0].Code)).Trim()
        )
        {
            IsOutcomeUnknown = status is 500 or 504,
            Reason = reasons[0].Code,
            FullMessage = string.Join(' ', reasons.Select(r => r.Text)),
        };

    private static int MapCode(int status, string code) =>
        (status, code) switch
        {
            (503 or 504, _) or (500, "") => CniCode.TryAgain, // 500 without a code: the node is shutting down
            (_, "netns-invalid") => CniCode.ContainerUnknown,
            (_, "ifname-invalid") => CniCode.Environment,
            (_, "interface-missing" or "endpoint-unknown") => CniCode.CheckFailed,
            (_, "kernel-refused" or "kernel-lacks" or "parent-down" or "network-degraded") => CniCode.Kernel,
            (_, "network-differs" or "parent-in-use" or "subnet-taken" or "network-unknown" or "reference-ambiguous") =>
                CniCode.InvalidConfiguration,
            (409, _) => CniCode.Conflict,
            (400, _) => CniCode.InvalidConfiguration,
            _ => CniCode.Other,
        };
}
