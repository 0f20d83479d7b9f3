namespace IpvlanActors.Daemon.Enrolment;

/// <summary>The stored result of <c>cluster init</c> or <c>cluster join</c>.</summary>
/// <param name="Name">The name in the host's certificate, which is kept if the machine is renamed.</param>
/// <param name="Interface">The link on which to find a new address if this one disappears.</param>
/// <param name="IsFounder">This host created the cluster, and runs the registry until another is promoted.</param>
/// <param name="Peers">A few other hosts as ADDRESS:PORT, used as seeds.</param>
/// <param name="KeyHolders">The hosts known to have the CA key. Empty unless this host has it.</param>
/// <param name="HasLeft">The host has left, and its cluster data must be set aside before the node starts.</param>
public sealed record EnrolmentRecord(
    string Name,
    string Address,
    string Interface,
    bool IsFounder,
    IReadOnlyList<string> Peers,
    IReadOnlyList<string> KeyHolders,
    bool HasLeft = false
);
