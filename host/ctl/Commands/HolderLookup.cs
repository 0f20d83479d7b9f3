using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// Translates the argument of <c>access revoke</c> or <c>allow</c> into the exact holder that the API expects, and
/// describes what it matches. The cluster has no record of tokens or of certificates from files, so it cannot tell
/// their names from a typing error, and revokes them only with <c>--exact</c>.
/// </summary>
internal sealed class HolderLookup(Session session, bool isRevoking)
{
    private IReadOnlyList<CredentialSummary> _credentials = [];
    private IReadOnlyList<string> _hosts = [];
    private IReadOnlyList<string> _revoked = [];

    /// <summary>The first failure to read a list, or null.</summary>
    public NodeCallResult? Failure { get; private set; }

    private IReadOnlyList<string> Recorded =>
        [.. _credentials.SelectMany(c => (string[])[c.Name, c.Fingerprint]), .. _hosts];

    private IReadOnlyList<string> Known => isRevoking ? Recorded : _revoked;

    public async Task Load()
    {
        _hosts = [.. (await Get("v1/cluster", c => c.ClusterStatus))?.Members.Select(m => m.Host) ?? []];
        if (!isRevoking)
        {
            var revocations = await Get("v1/access/revoked", c => c.IReadOnlyListRevokedAccess) ?? [];
            _revoked = [.. revocations.Select(r => r.Holder)];
        }

        _credentials = await Get("v1/access/credentials", c => c.IReadOnlyListCredentialSummary) ?? [];
    }

    /// <returns>One holder, or several if the argument is ambiguous.</returns>
    public IReadOnlyList<string> Resolve(string text, bool isExact) => Resolve(text, isExact, Known);

    /// <summary>
    /// Finds the profile or host that the text names in another spelling, if the text could also be the exact name of a
    /// token. The cluster cannot tell whether that token exists, so <c>revoke</c> applies to both names, and
    /// <c>allow</c> undoes that.
    /// </summary>
    /// <returns>The name to change in addition to the text, or null.</returns>
    public string? FindNamesake(string text, bool isExact) =>
        HolderSpellings.IsPlainName(text)
        && Resolve(text, isExact, Recorded) is [var name]
        && name != text
        && !HolderSpellings.IsFingerprint(name)
        && (isRevoking || (_revoked.Contains(text) && _revoked.Contains(name)))
            ? name
            : null;

    /// <summary>Describes the effect of changing both the text and its <see cref="FindNamesake"/>.</summary>
    public string DescribeBoth(string text, string namesake) =>
        isRevoking
            ? $"'{text}' matches {string.Join(" and ", DescribeCertificates(namesake))}. Tokens and certificates from "
                + $"files that are named exactly '{text}' are revoked too. To revoke only those, add --exact."
            : $"'{text}' matches the revocation of {text} and the revocation of {namesake}. To lift only the first, "
                + "add --exact.";

    /// <summary>Returns why revoking this holder may have no effect, or null if it is a profile or a host.</summary>
    public string? ExplainMismatch(string holder) =>
        DescribeCertificates(holder).Count > 0
            ? null
            : $"no profile or host matches '{holder}'{Suggest(holder)} Nothing was revoked. For a token or a "
                + "certificate from files, specify its exact name or full SHA-256, and add --exact.";

    /// <summary>Describes the effect of a change that the daemon has accepted.</summary>
    public string Describe(string text, string holder)
    {
        if (Failure is not null)
            return $"could not check what '{holder}' matches. Check 'ipvlanctl access credentials' and 'access ls'.";
        var matches = isRevoking ? DescribeCertificates(holder) : DescribeRevocations(holder);
        if (matches.Count > 0)
        {
            var advice =
                text == holder || HolderSpellings.IsFingerprint(holder)
                    ? ""
                    : " To use the text as it is, add --exact.";
            return $"'{text}' matches {string.Join(" and ", matches)}.{advice}";
        }

        var end = Suggest(holder);
        return isRevoking
            ? $"no profile or host matches '{holder}'{end} It is now on the revocation list, which affects only tokens "
                + "and certificates from files with exactly this name or full SHA-256. See 'ipvlanctl access "
                + "credentials' for the profiles."
            : $"no revocation matches '{holder}'{end} See 'ipvlanctl access ls'.";
    }

    /// <summary>Returns the end of a sentence, with a similar name if there is one.</summary>
    private string Suggest(string holder) =>
        CommandSuggestions.ForName(holder, Known.Where(k => !HolderSpellings.IsFingerprint(k)))
            is { Length: > 0 } suggestion
            ? suggestion
            : ".";

    private IReadOnlyList<string> Resolve(string text, bool isExact, IReadOnlyList<string> known)
    {
        if (HolderSpellings.ReadDigits(text) is { Length: HolderSpellings.FingerprintLength } fingerprint)
            return [fingerprint];

        // The daemon itself compares the names of hosts.
        if (isExact || known.Contains(text) || _hosts.Any(h => HostNames.Match(text, h)))
            return [text];
        var name = ReadProfileHolder(text) ?? text;
        return HolderSpellings.Find(name, known) is { Count: > 0 } matches ? matches : [name];
    }

    private List<string> DescribeCertificates(string holder)
    {
        List<string> matches = [.. _hosts.Where(h => HostNames.Match(holder, h)).Distinct().Select(h => $"host {h}")];
        var issued = _credentials
            .Where(c => c.Name == holder || c.Fingerprint == holder || c.RevokedWith?.Contains(holder) == true)
            .ToList();
        if (issued is not [var first, ..])
            return matches;
        var others = _credentials.Count(c => c.Name == first.Name && c.State == "valid" && !issued.Contains(c));
        var count = issued.Count == 1 ? "1 certificate" : $"{issued.Count} certificates";
        return [.. matches, $"{count} of profile {first.Name}{(others > 0 ? $", which keeps {others} more" : "")}"];
    }

    private List<string> DescribeRevocations(string holder) =>
        [
            .. _revoked
                .Where(r => HostNames.Match(holder, r))
                .Where(r => r == holder || !_revoked.Contains(holder) || _hosts.Any(h => HostNames.Match(r, h)))
                .Select(r => $"the revocation of {r}"),
        ];

    /// <returns>The name in the profile at this path, or null if the text is not the path of a profile.</returns>
    private static string? ReadProfileHolder(string path)
    {
        try
        {
            // Devices and pipes have no length. A plain name is never read as a file.
            return path.AsSpan().ContainsAny('/', '.') && new FileInfo(path) is { Exists: true, Length: > 0 }
                ? ClientProfile.FindHolder(CredentialFile.ReadText(path) ?? "")
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    private async Task<T?> Get<T>(string path, Func<ContractJson, JsonTypeInfo<T>> type)
        where T : class
    {
        var response = Failure ?? await session.Send(HttpMethod.Get, path);
        if (response is NodeCallSuccess(var body))
            return Session.Read(body, type);
        Failure = response;
        return null;
    }
}
