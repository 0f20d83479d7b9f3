using System.Net;
using IpvlanActors.Daemon.Machine;

namespace IpvlanActors.Daemon.Config;

/// <summary>Declares the settings for the HTTP API, the client package and the Docker driver.</summary>
internal static class ApiKeys
{
    public static SettingGroup Group { get; } = new("APIs and Docker");

    public static Setting<string> Socket { get; } =
        Group.Add(
            "api.socket",
            SettingTypes.SocketPath,
            defaultText: "/run/ipvland/api.sock",
            "Unix socket of the HTTP API, used by ipvlanctl."
        );

    public static Setting<SocketGroup> AccessGroup { get; } =
        Group.Add(
            "api.group",
            new SettingType<SocketGroup>("group name, or empty", SocketGroup.Parse),
            defaultText: "",
            """
            Group that can use the socket in addition to root, like Docker's docker group. Members get full access
            to the API, which runs as root. Create the group first with `groupadd --system ipvland`. If empty, only
            root has access.
            """
        );

    public static Setting<IPAddress?> TcpBind { get; } =
        Group.Add(
            "api.tcp.bind",
            SettingTypes.Optional(SettingTypes.Address),
            defaultText: "",
            """
            Address to listen on for remote access to the API. TLS and authentication are always required. The admin
            role grants full access to the API, which runs as root. If the host does not have the address yet,
            ipvland retries. If empty, the listener is disabled.
            """
        );

    public static Setting<int> TcpPort { get; } =
        Group.Add(
            "api.tcp.port",
            SettingTypes.Port,
            defaultText: "7441",
            "TCP port of the API. Must differ from `web.port`. 0 selects a free port."
        );

    public static Setting<string> Certificate { get; } =
        Group.Add(
            "api.tcp.certificate",
            SettingTypes.FilePath,
            defaultText: "",
            "PEM file with the server certificate, followed by any intermediates. Generate it with `ipvland certs`.",
            isReloadable: true
        );

    public static Setting<string> Key { get; } =
        Group.Add(
            "api.tcp.key",
            SettingTypes.FilePath,
            defaultText: "",
            "PEM file with the private key of `api.tcp.certificate`.",
            isReloadable: true
        );

    public static Setting<string> Tokens { get; } =
        Group.Add(
            "api.tcp.tokens",
            SettingTypes.FilePath,
            defaultText: "",
            """
            File of accepted tokens, one `NAME ROLE HASH` per line. ROLE is read, connect, attach, client or admin. HASH
            is the token's SHA-256. Append `until=2027-01-31` to set an expiry date, or `networks=team-a-*,lab` to allow
            changes only to those networks. The file is reloaded when it changes. Generate entries with `ipvland
            token`.
            """,
            isReloadable: true
        );

    public static Setting<string> ClientCa { get; } =
        Group.Add(
            "api.tcp.client-ca",
            SettingTypes.FilePath,
            defaultText: "",
            """
            PEM file of CAs trusted to sign client certificates. A certificate's role (`ipvland certs --role`) sets
            its permissions. A certificate without a role is rejected.
            """,
            isReloadable: true
        );

    public static Setting<bool?> ClientEnabled { get; } =
        Group.Add(
            "client.enabled",
            SettingTypes.BooleanOrAuto(),
            defaultText: "auto",
            """
            Whether the IpvlanActors.Client package and `ipvlanctl --profile` can connect on `cluster.port`. `auto`
            enables this only with TLS, where the client certificate sets the permissions. `true` also enables it
            without TLS, which gives control of the daemon to any local user or, with insecure-remoting, to anyone
            who can reach the port. Must be the same on every host.
            """
        );

    public static Setting<bool?> DockerEnabled { get; } =
        Group.Add(
            "docker.enabled",
            SettingTypes.BooleanOrAuto("on, off or auto"),
            defaultText: "auto",
            """
            Whether to run the Docker network and IPAM driver. `auto` enables the driver as soon as Docker is
            detected, that is, if /var/lib/docker or the parent of the socket's directory exists.
            """
        );

    public static Setting<string> DockerSocket { get; } =
        Group.Add(
            "docker.socket",
            SettingTypes.SocketPath,
            defaultText: "/run/docker/plugins/ipvland.sock",
            """
            Plugin socket, in dockerd's plugin directory. Only root has access. Docker names the driver after this
            file (`docker network create -d ipvland`).
            """
        );

    public static Setting<string?> DockerApi { get; } =
        Group.Add(
            "docker.api",
            SettingTypes.Optional(SettingTypes.SocketPath),
            defaultText: "/run/docker.sock",
            """
            Docker Engine API socket. ipvland uses it to read the names, labels and health of containers, to remove
            orphaned endpoints, and to start containers that failed during an outage. If empty, none of that happens.
            """
        );

    public static Setting<bool> DockerAutoCreate { get; } =
        Group.Add(
            "docker.auto-create",
            SettingTypes.Boolean,
            defaultText: "off",
            """
            Whether to mirror each cluster network as a local Docker network with the same name, and remove them
            together.
            """
        );

    public static Setting<string> DiscoverySocket { get; } =
        Group.Add(
            "discovery.socket",
            SettingTypes.SocketPath,
            defaultText: "/run/ipvland-discovery/docker.sock",
            """
            Read-only socket that lists the labelled containers of networks with `discovery=on`. It is created when a
            network has that option. Mount its directory into the proxy's container, and put nothing else there.
            """
        );

    public static Setting<SocketGroup> DiscoveryGroup { get; } =
        Group.Add(
            "discovery.group",
            new SettingType<SocketGroup>("group name, or empty", SocketGroup.Parse),
            defaultText: "",
            """
            Group that can use the discovery socket in addition to root. Members can read the replicated labels, which
            may contain password hashes. If empty, only root has access.
            """
        );
}
