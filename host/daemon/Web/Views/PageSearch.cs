using System.Globalization;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>
/// Ranks the page's rows by the words of a search, all of which must match. A lower rank is a better match, and null
/// is none.
/// </summary>
internal sealed class PageSearch(string text)
{
    private const int MaxWords = 8;

    /// <summary>Short words such as "db" start many hexadecimal IDs.</summary>
    private const int MinIdLength = 4;

    private const int Exact = 0;
    private const int PartOfName = 1;
    private const int InName = 2;
    private const int Elsewhere = 3;

    private readonly Word[] _words =
    [
        .. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Take(MaxWords).Select(Word.Parse),
    ];

    public bool IsEmpty => _words.Length == 0;

    /// <summary>The address that the search consists of, or null.</summary>
    public Ip? Address => _words is [{ Prefix: { IsSingle: true } prefix }] ? prefix.First : null;

    public int? Rank(ContainerRow row) =>
        Rank(word =>
            row.Endpoints.Select(e => word.Rank(e))
                .Append(word.RankName(row.Name))
                .Append(word.RankName(row.Host) + Elsewhere)
                .Append(word.RankTexts(row.State.Text, row.Change?.Kind))
                .Min()
        );

    public int? Rank(HostRow row) =>
        Rank(word =>
            word.RankName(row.Name)
            ?? word.RankAddress(row.Address)
            ?? word.RankId(row.Member.HostId)
            ?? word.RankTexts(row.State.Text, row.Member.Role)
        );

    public int? Rank(NetworkRow row) =>
        Rank(word =>
            word.RankName(row.Network.DisplayName)
            ?? word.RankId(row.Network.Id)
            ?? (row.Network.Subnets.Any(s => word.Prefix?.Overlaps(Prefix.Parse(s)) == true) ? Exact : (int?)null)
            ?? word.RankTexts([row.Network.Name, row.Mode, row.State.Text, row.Change?.Kind, .. row.Network.Subnets])
        );

    public bool Matches(params string?[] texts) => Rank(word => word.RankTexts(texts)) is not null;

    private int? Rank(Func<Word, int?> rankWord) => _words.Aggregate((int?)0, (sum, w) => sum + rankWord(w));

    /// <param name="Prefix">The address or prefix that the word is, or null.</param>
    /// <param name="Port">The port number that the word is, or null.</param>
    private sealed record Word(string Text, Prefix? Prefix, ushort? Port)
    {
        private const StringComparison Comparison = StringComparison.OrdinalIgnoreCase;

        /// <summary>Whether the word can be part of an address. Bare digits would match nearly all of them.</summary>
        private bool HasSeparator => Text.AsSpan().ContainsAny('.', ':');

        /// <summary>An address with its subnet's length, as ipvlanctl prints it, stands for that one address.</summary>
        public static Word Parse(string text) =>
            new(
                text,
                Domain.Addressing.Prefix.TryParseExact(text, out var prefix) ? prefix
                    : Ip.TryParse(text.Split('/')[0], out var address) ? Domain.Addressing.Prefix.Single(address)
                    : null,
                ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port : null
            );

        public int? Rank(EndpointSummary e) =>
            e
                .Addresses.Concat(e.ServiceAddresses)
                .Select(RankAddress)
                .Concat(e.Ports.Select(RankPort))
                .Concat(e.Names.Aliases.Append(e.Names.Service).Append(e.Names.Pod).Select(RankName))
                .Append(e.Mac.Equals(Text.Replace('-', ':'), Comparison) ? Exact : null)
                .Append(HasSeparator ? RankTexts(e.Mac) : null)
                .Append(RankId(e.Id) ?? RankId(e.Names.ContainerId) ?? RankId(e.Name))
                .Append(RankTexts(e.NetworkDisplayName, e.Names.Project, e.Health))
                .Min();

        public int? RankName(string name) =>
            !name.Contains(Text, Comparison) ? null
            : name.Length == Text.Length ? Exact
            : name.Split('-', '_', '.', '/').Contains(Text, StringComparer.OrdinalIgnoreCase) ? PartOfName
            : InName;

        public int? RankId(string id) => Text.Length >= MinIdLength && id.StartsWith(Text, Comparison) ? InName : null;

        public int? RankTexts(params string?[] texts) =>
            texts.Any(t => t?.Contains(Text, Comparison) == true) ? Elsewhere : null;

        public int? RankAddress(string address) =>
            Prefix is { } prefix && Ip.TryParse(address.Split('/')[0], out var ip) && prefix.Contains(ip) ? Exact
            : HasSeparator ? RankTexts(address)
            : null;

        private int? RankPort(string mapping)
        {
            if (Port is not { } port)
                return RankTexts(mapping);
            var published = PublishedPort.Parse(mapping)?.ToList() ?? [];
            return published.Exists(p => p.Contains(port)) ? Exact
                : published.Exists(p => p.Port == port) ? PartOfName
                : null;
        }
    }
}
