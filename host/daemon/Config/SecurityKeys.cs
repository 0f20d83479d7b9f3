namespace IpvlanActors.Daemon.Config;

/// <summary>Declares the settings for mutual TLS between hosts.</summary>
internal static class SecurityKeys
{
    public static SettingGroup Group { get; } = new("Security between hosts");

    public static Setting<string> Ca { get; } =
        Group.Add(
            "security.tls.ca",
            SettingTypes.FilePath,
            defaultText: "",
            """
            PEM file with the cluster's CA certificate and any intermediates, for mutual TLS between hosts. Can
            contain several CAs during a rotation. Set all of `ca`, `certificate` and `key`, or none of them.
            Generate the files with `ipvland certs`.
            """,
            isReloadable: true
        );

    public static Setting<string> Certificate { get; } =
        Group.Add(
            "security.tls.certificate",
            SettingTypes.FilePath,
            defaultText: "",
            "PEM file with this host's certificate, used for both server and client authentication.",
            isReloadable: true
        );

    public static Setting<string> Key { get; } =
        Group.Add(
            "security.tls.key",
            SettingTypes.FilePath,
            defaultText: "",
            "PEM file with the private key of `security.tls.certificate`.",
            isReloadable: true
        );

    public static Setting<bool> RequireRole { get; } =
        Group.Add(
            "security.tls.require-role",
            SettingTypes.Boolean,
            defaultText: "false",
            "Has no effect. A certificate without a role is always rejected.",
            isReloadable: true
        );

    public static Setting<bool> InsecureRemoting { get; } =
        Group.Add(
            "security.insecure-remoting",
            SettingTypes.Boolean,
            defaultText: "false",
            """
            Allows cluster traffic without TLS. Anyone who can reach the port can then join and control the cluster.
            Use only in test environments.
            """
        );
}
