using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using IpvlanActors.Ctl.Commands;

namespace IpvlanActors.Ctl.Support;

/// <summary>One file of a support bundle.</summary>
internal sealed record BundleFile(string Name, string Text);

/// <summary>Writes a support bundle. Every file passes the same filter for secrets.</summary>
internal static partial class BundleArchive
{
    private const string Events = "daemon/events.txt";
    private const string Folder = "ipvland-support";
    private const string Removed = "[removed]";

    public static void Write(Stream output, IEnumerable<BundleFile> files)
    {
        using var compressed = new GZipStream(output, CompressionLevel.Optimal, leaveOpen: true);
        using var archive = new TarWriter(compressed);
        foreach (var (name, text) in files)
        {
            var redacted = Redact(WithoutLabelValues(name, text));
            using var content = new MemoryStream(Encoding.UTF8.GetBytes(redacted));
            archive.WriteEntry(
                new UstarTarEntry(TarEntryType.RegularFile, $"{Folder}/{name}")
                {
                    Mode = SecretFiles.OwnerOnly,
                    DataStream = content,
                }
            );
        }
    }

    /// <summary>A listing is one JSON document, and the event stream has one in each data line.</summary>
    private static string WithoutLabelValues(string name, string text) =>
        name.EndsWith(".json", StringComparison.Ordinal) ? WithoutLabelValues(text)
        : name == Events ? EventData().Replace(text, data => WithoutLabelValues(data.Value))
        : text;

    [GeneratedRegex("(?<=^data: ){.*", RegexOptions.Multiline)]
    private static partial Regex EventData();

    private static string WithoutLabelValues(string json)
    {
        var root = JsonNode.Parse(json)!;
        RemoveLabelValues(root, isLabel: false);
        return root.ToJsonString();
    }

    /// <summary>A network's labels are an object, and an endpoint's are a list of KEY=VALUE.</summary>
    private static void RemoveLabelValues(JsonNode? node, bool isLabel)
    {
        switch (node)
        {
            case JsonObject properties:
                foreach (var (name, value) in properties.ToList())
                {
                    if (isLabel)
                        properties[name] = Removed;
                    else
                        RemoveLabelValues(value, name == "labels");
                }

                break;
            case JsonArray items:
                for (var i = 0; i < items.Count; i++)
                {
                    if (isLabel)
                        items[i] = $"{((string)items[i]!).Split('=')[0]}={Removed}";
                    else
                        RemoveLabelValues(items[i], isLabel: false);
                }

                break;
        }
    }

    /// <summary>
    /// No source is meant to contain a key, token or password, but the log can quote what a user has typed. The text of
    /// an event ends with its labels.
    /// </summary>
    private static string Redact(string text) => Secret().Replace(text, Removed);

    [GeneratedRegex(
        """
            -----BEGIN[A-Z ]*PRIVATE\ KEY-----[^-]*(-----END[A-Z ]*-----)?
            | \bipvl1-[0-9a-z]+-[0-9a-z]+
            | (?<=(pass(w|ph|(?![a-z]))|pwd|secret|token|hook|credential|authorization|(api|access|private|[._-])key)
                [\w.-]{0,40}(\ ?=|\\u003D|":\ ?"|':\ ?'|\\+("|u002[27]):))
                (\\.|(?!;[\w\ ]+=)[^"\\\r\n])+
            | (?<=(,|added|removed|changed)\ labels?\ [^\s="\\]{1,255}([=\ ]|\\u003D))(\\.|[^"\\\r\n])+
            | (?<=/)(?<=(http|ws)s?://[^\s"/]{1,200}/)[^\s"]+
            | (?<=\?)(?<=://[^\s"?]{1,200}\?)[^\s"]+
            | (?<=://)[^/@\s":]*:[^/\s"]*/[^@\s"]*@[^\s"]*
            | (?<=://)(?<!akka[\w.]{0,20}://)[^/\s"]+(?=@)
            | (?<=:)(?<=(^|[\s"'=])[\w.@-]{0,64}:)(?<!(\.\d+){3}:)(?!/|[0-9a-f]{0,4}:)[^\s"]+(?=@(?!sha256:))
            | \b(traefik\.|prometheus\.|caddy[._]|caddy(?==))[\w.\-\[\]]*(=|\\u003D)[^\s",\\]*
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture
    )]
    private static partial Regex Secret();
}
