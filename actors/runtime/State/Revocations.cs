using IpvlanActors.Client.Security;

namespace IpvlanActors.Runtime.State;

/// <summary>Determines the effect of revoking a name or fingerprint.</summary>
internal static class Revocations
{
    /// <summary>
    /// Returns whether a revocation applies to a certificate. A host's certificate is revoked by any name that it is
    /// valid for. Other names are not host names, so they must be equal.
    /// </summary>
    public static bool Covers(string holder, PeerCertificate certificate)
    {
        return holder == certificate.Fingerprint
            || Names(certificate.Name)
            || (certificate.LegacyName is { } legacy && Names(legacy));

        bool Names(string name) => certificate.MayBeHost ? HostNames.Match(holder, name) : holder == name;
    }

    public static Refusal RefuseRegistryHost(string holder, string host) =>
        new(
            RefusalCodes.RequestInvalid,
            $"cannot revoke {holder}: host {host} runs the registry, so the other hosts would disconnect from it and "
                + "could not receive an 'access allow'. Run 'ipvlanctl cluster promote' on another host, then revoke "
                + "it from there."
        );
}
