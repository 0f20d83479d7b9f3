using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;

namespace IpvlanActors.Tests.Lab.Generated.Plan;

/// <summary>The properties of a schedule's cluster. Without any, it is enrolled, idle and in one rack.</summary>
[Flags]
public enum Traits
{
    None = 0,

    /// <summary>
    /// Networks of every kind, whose packets are checked. This requires ipvlan, and has no disk faults.
    /// </summary>
    Traffic = 1,

    /// <summary>Every third host is in a second rack.</summary>
    Racks = 2,
    Docker = 4,

    /// <summary>The hosts start with the previous release.</summary>
    Old = 8,
    Files = 16,
    Postgres = 32,

    /// <summary>The registry stays on one host.</summary>
    OneVoter = 64,

    /// <summary>Clients on every host use the registry and start containers throughout.</summary>
    Load = 128,

    /// <summary>Every host has run containers standalone.</summary>
    Used = 256,

    // The parts of a HostProfile, under the same names.
    Bridge = 1 << 9,
    Bond = 1 << 10,
    StrictPaths = 1 << 11,
    SecondLink = 1 << 12,
    Vpn = 1 << 13,
    Ufw = 1 << 14,
    Firewalld = 1 << 15,
    RejectForward = 1 << 16,
}

/// <param name="Hosts">
/// Names such as h1, or roles at the start of the round: L for the registry's host, F1, F2 and so on for the other
/// voters and then the other hosts, S for the machine that was added last, and * for all.
/// </param>
public sealed partial record Step(Act Act, ImmutableArray<string> Hosts, int Number = 0)
{
    public override string ToString() =>
        string.Join(' ', [$"{Act}", .. Hosts, .. Number == 0 ? [] : new[] { $"{Number}" }]);

    /// <exception cref="FormatException">The text is not a valid step.</exception>
    public static Step Parse(string text)
    {
        var words = Schedule.Split(text, ' ');
        if (!char.IsLetter(words[0][0]) || !Enum.TryParse<Act>(words[0], ignoreCase: true, out var act))
            throw Invalid($"unknown action '{words[0]}'; expected one of {string.Join(", ", Enum.GetNames<Act>())}");
        var hosts = words.Skip(1).TakeWhile(w => HostPattern().IsMatch(w)).ToImmutableArray();
        var (isValid, expected) = act switch
        {
            Act.Noise or Act.Split or Act.OneWay or Act.SplitDaemons or Act.BlackHole => (
                hosts.Length == 2 && hosts[0] != hosts[1],
                "two different hosts"
            ),
            Act.Add or Act.FailOver or >= Act.Heal => (hosts.IsEmpty, "no host"),
            _ => (!hosts.IsEmpty, "a host, such as h1, L or F1"),
        };
        if (!isValid)
            throw Invalid($"{act} takes {expected}");
        return words[(1 + hosts.Length)..] switch
        {
            [] => new(act, hosts),
            [var word] when int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var n) => new(
                act,
                hosts,
                n
            ),
            var rest => throw Invalid($"expected at most one number after the hosts, not '{string.Join(' ', rest)}'"),
        };

        FormatException Invalid(string reason) => new($"Step '{text}': {reason}.");
    }

    [GeneratedRegex(@"^([hF][1-9]\d*|[LS*])$")]
    private static partial Regex HostPattern();
}

/// <summary>
/// A cluster and its rounds of steps, as in <c>3 Load: Cut L; Check / Kill F1</c>. Save regression tests as text,
/// because a seed gives other steps whenever the generator changes.
/// </summary>
public sealed record Schedule(int Hosts, Traits Traits, ImmutableArray<ImmutableArray<Step>> Rounds)
{
    /// <summary>The number of further machines, for new hosts and clones.</summary>
    public const int Spares = 2;

    public bool Has(Traits any) => (Traits & any) != Traits.None;

    public override string ToString() =>
        $"{Hosts}{string.Concat(Enum.GetValues<Traits>().Where(Has).Select(t => $" {t}"))}: "
        + string.Join(" / ", Rounds.Select(round => string.Join("; ", round)));

    /// <exception cref="FormatException">The text is not a valid schedule.</exception>
    public static Schedule Parse(string text)
    {
        if (
            text.Split(':') is not [var head, var body]
            || Split(head, ' ') is not [var count, .. var names]
            || !int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var hosts)
            || hosts < 2
            || !Enum.TryParse<Traits>(string.Join(',', ["None", .. names]), ignoreCase: true, out var traits)
        )
        {
            throw new FormatException(
                $"Schedule '{text}': start with two or more hosts, any of "
                    + $"{string.Join(", ", Enum.GetNames<Traits>()[1..])}, and a colon."
            );
        }

        var rounds = Split(body, '/').Select(ParseRound).ToImmutableArray();
        var machines = Enumerable.Range(1, hosts + Spares).SelectMany(n => new[] { $"h{n}", $"F{n - 1}" });
        return
            rounds.SelectMany(r => r).SelectMany(s => s.Hosts).Except([.. machines, "L", "S", "*"]).FirstOrDefault()
                is { } unknown
            ? throw new FormatException($"Schedule '{text}': {hosts} hosts and {Spares} spares have no {unknown}.")
            : new(hosts, traits, rounds);
    }

    public static ImmutableArray<Step> ParseRound(string text) => [.. Split(text, ';').Select(Step.Parse)];

    internal static string[] Split(string text, char separator) =>
        text.Split(separator, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
