using IpvlanActors.Ctl.Line;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>access</c> commands, which revoke and restore certificates and tokens across the cluster.</summary>
internal static class AccessCommands
{
    private const string Path = "v1/access/revoked";

    public static Verb Build(Globals globals) =>
        new Verb(
            "access",
            "Revoke and restore certificates and tokens across the cluster",
            "ipvlanctl access revoke ops"
        ).With(List(globals), Revoke(globals), Allow(globals));

    private static Verb List(Globals globals) =>
        new Listing<RevokedAccess>(
            c => c.RevokedAccess,
            "holders",
            new("HOLDER", "holder"),
            new("SINCE", "since") { Text = r => Session.Read(r, c => c.RevokedAccess).Since.UtcDateTime.ToString("u") },
            new("ASKED BY", "askedBy")
        ).Build(
            new Verb("ls", "List revoked credentials", "ipvlanctl access ls") { Fields = c => c.RevokedAccess }.Also(
                "list"
            ),
            globals,
            _ => Path
        );

    private static Verb Revoke(Globals globals)
    {
        var holder = Holder();
        return new Verb(
            "revoke",
            "Immediately revoke all certificates and tokens with this name on every host",
            "ipvlanctl access revoke ops"
        )
            .With(holder)
            .Does(globals, s => s.Do(HttpMethod.Put, $"{Path}/{Session.Escape(s.Get(holder))}", s.Get(holder)));
    }

    private static Verb Allow(Globals globals)
    {
        var holder = Holder();
        return new Verb("allow", "Restore access for a revoked certificate or token", "ipvlanctl access allow ops")
            .With(holder)
            .Does(globals, s => s.Do(HttpMethod.Delete, $"{Path}/{Session.Escape(s.Get(holder))}", s.Get(holder)));
    }

    private static System.CommandLine.Argument<string> Holder() =>
        new("HOLDER") { Description = "Certificate or token name, or the SHA-256 hash of one certificate or token" };
}
