using System.Collections.Immutable;
using System.Globalization;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>The faults and operator actions that can be applied to a cluster.</summary>
public enum Act
{
    /// <summary>Stops ipvland on the given hosts concurrently, and starts it after the delay.</summary>
    Restart,

    /// <summary>Kills ipvland with SIGKILL, and starts it after the delay.</summary>
    Kill,

    /// <summary>Cuts the machine's power, which ends its containers, and boots it after the delay.</summary>
    Reboot,

    /// <summary>Disconnects the hosts for the given duration.</summary>
    Cut,

    /// <summary>Partitions the given hosts and the database from all other hosts.</summary>
    Part,

    /// <summary>Takes a backup and restores it after the delay.</summary>
    Restore,

    /// <summary>Kills ipvland and starts it with an empty data directory. Containers keep running.</summary>
    Lose,

    /// <summary>Follows the documented procedure to replace a machine: same name and address, empty disk.</summary>
    Replace,

    /// <summary>Follows the documented procedure to retire a host and move its registry to another.</summary>
    Retire,

    /// <summary>A machine that was retired is switched on with its old disk, and must return as a new host.</summary>
    Return,

    /// <summary>Fails the database over to a replica that lacks the last seconds of commits.</summary>
    FailOver,

    /// <summary>Saves a backup for a later <see cref="Revert"/>.</summary>
    Backup,

    /// <summary>Restores the last saved backup. An initial backup is saved when the machine is installed.</summary>
    Revert,

    /// <summary>Removes a network and its containers, and creates it again with the same name and subnet.</summary>
    Recreate,

    /// <summary>Replaces the machine with one that runs containers standalone and then joins the cluster.</summary>
    Merge,

    /// <summary>Moves the registry to the host with <c>cluster promote</c>.</summary>
    Promote,
}

/// <param name="Hosts">Zero-based host indexes. Empty for an action on the database.</param>
/// <param name="Seconds">The duration, or the age of the restored data.</param>
public sealed record RoundAction(Act Act, ImmutableArray<int> Hosts, int Seconds)
{
    public override string ToString()
    {
        var hosts = string.Concat(Hosts.Select(h => string.Create(CultureInfo.InvariantCulture, $" h{h + 1}")));
        return Act + hosts + (Seconds == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" {Seconds}"));
    }

    /// <exception cref="FormatException">The text is invalid or incomplete.</exception>
    public static RoundAction Parse(string text, int hostCount)
    {
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (!Enum.TryParse<Act>(words[0], ignoreCase: true, out var act) || !char.IsLetter(words[0][0]))
            throw Invalid($"unknown action '{words[0]}'; expected one of {string.Join(", ", Enum.GetNames<Act>())}");
        var hosts = words.Skip(1).TakeWhile(w => w[0] == 'h').Select(ParseHost).ToImmutableArray();
        if (hosts.IsEmpty != (act == Act.FailOver))
            throw Invalid(hosts.IsEmpty ? "a host is required" : "this action does not take a host");
        return new(act, hosts, ParseSeconds(words[(1 + hosts.Length)..]));

        int ParseHost(string word) =>
            int.TryParse(word[1..], NumberStyles.None, CultureInfo.InvariantCulture, out var n)
            && n > 0
            && n <= hostCount
                ? n - 1
                : throw Invalid($"invalid host '{word}'; expected h1 to h{hostCount}");

        int ParseSeconds(string[] rest) =>
            rest switch
            {
                [] => 0,
                [var word] when int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var n) => n,
                _ => throw Invalid($"only a duration in seconds may follow the hosts, not '{string.Join(' ', rest)}'"),
            };

        FormatException Invalid(string reason) => new($"'{text}': {reason}.");
    }
}

/// <summary>A set of actions, started one second apart, from which the cluster must recover.</summary>
public sealed record Round(ImmutableArray<RoundAction> Actions)
{
    public override string ToString() => string.Join("; ", Actions);

    public bool Affects(int host, params Act[] acts) =>
        Actions.Any(d => acts.Contains(d.Act) && d.Hosts.Contains(host));

    /// <summary>Returns whether the networks in the host's journal survive this round of faults.</summary>
    public bool KeepsNetworks(int host) => !Affects(host, Act.Lose, Act.Replace, Act.Revert, Act.Merge, Act.Return);

    /// <param name="text">Rounds with a slash between them: <c>Kill h1 3; Cut h2 5 / Restart h1 h2</c>.</param>
    public static ImmutableArray<Round> Parse(string text, int hostCount) =>
        [
            .. text.Split('/', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(r => r.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
                .Select(actions => new Round([.. actions.Select(d => RoundAction.Parse(d, hostCount))])),
        ];
}
