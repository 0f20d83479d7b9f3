using System.Collections.Immutable;
using System.Globalization;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>What machines and operators do to a cluster.</summary>
public enum Act
{
    /// <summary>ipvland is stopped, on all the hosts at once, and started after the seconds.</summary>
    Restart,

    /// <summary>The same by kill -9.</summary>
    Kill,

    /// <summary>The machine loses its power, and its containers with it; it boots after the seconds.</summary>
    Reboot,

    /// <summary>The hosts' cables are pulled for the seconds.</summary>
    Cut,

    /// <summary>The hosts and the database are on one side of the network, all others on the other.</summary>
    Part,

    /// <summary>A backup is made, and restored after the seconds.</summary>
    Restore,

    /// <summary>ipvland is killed and starts with an empty data directory; containers run on.</summary>
    Lose,

    /// <summary>As the README says: another machine takes the name and the address, with an empty disk.</summary>
    Replace,

    /// <summary>As the README says: the host is off for good, and another takes its registry over.</summary>
    Retire,

    /// <summary>A machine that was retired is switched on again, with its old disk and configuration.</summary>
    Return,

    /// <summary>The database's server is lost; a replica that lacks the last seconds takes its place.</summary>
    FailOver,

    /// <summary>Saves a backup for a later <see cref="Revert"/>.</summary>
    Backup,

    /// <summary>Restores the last saved backup. The first dates from the machine's installation.</summary>
    Revert,

    /// <summary>Removes a network and its containers, and creates it again with the same name and subnet.</summary>
    Recreate,

    /// <summary>Replaces the machine with one that runs containers standalone and then joins the cluster.</summary>
    Merge,

    /// <summary>Moves the registry to the host with <c>cluster promote</c>.</summary>
    Promote,
}

/// <param name="Hosts">Counted from 0; none: of the database.</param>
/// <param name="Seconds">How long it lasts, or how old what comes back is.</param>
public sealed record Deed(Act Act, ImmutableArray<int> Hosts, int Seconds)
{
    public override string ToString()
    {
        var hosts = string.Concat(Hosts.Select(h => string.Create(CultureInfo.InvariantCulture, $" h{h + 1}")));
        return Act + hosts + (Seconds == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" {Seconds}"));
    }

    /// <exception cref="FormatException">What is wrong with the words, and what is missing.</exception>
    public static Deed Parse(string text, int cluster)
    {
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (!Enum.TryParse<Act>(words[0], ignoreCase: true, out var act) || !char.IsLetter(words[0][0]))
            throw Bad($"'{words[0]}' is nothing that can be done; there are {string.Join(", ", Enum.GetNames<Act>())}");
        var hosts = words.Skip(1).TakeWhile(w => w[0] == 'h').Select(HostIn).ToImmutableArray();
        if (hosts.IsEmpty != (act == Act.FailOver))
            throw Bad(hosts.IsEmpty ? "it names no host" : "the database has no host's name");
        return new(act, hosts, SecondsIn(words[(1 + hosts.Length)..]));

        int HostIn(string word) =>
            int.TryParse(word[1..], NumberStyles.None, CultureInfo.InvariantCulture, out var n) && n > 0 && n <= cluster
                ? n - 1
                : throw Bad($"'{word}' is no host; there are h1 to h{cluster}");

        int SecondsIn(string[] rest) =>
            rest switch
            {
                [] => 0,
                [var word] when int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var n) => n,
                _ => throw Bad($"after the hosts comes a number of seconds at most, not '{string.Join(' ', rest)}'"),
            };

        FormatException Bad(string why) => new($"'{text}': {why}.");
    }
}

/// <summary>What is done to a cluster before it must be whole again. Deeds begin a second after one another.</summary>
public sealed record Round(ImmutableArray<Deed> Deeds)
{
    public override string ToString() => string.Join("; ", Deeds);

    public bool Affects(int host, params Act[] acts) => Deeds.Any(d => acts.Contains(d.Act) && d.Hosts.Contains(host));

    /// <summary>Returns whether the host's journal keeps the networks that existed before this round.</summary>
    public bool KeepsNetworks(int host) => !Affects(host, Act.Lose, Act.Replace, Act.Revert, Act.Merge);

    /// <param name="text">Rounds with a slash between them: <c>Kill h1 3; Cut h2 5 / Restart h1 h2</c>.</param>
    public static ImmutableArray<Round> Parse(string text, int cluster) =>
        [
            .. text.Split('/', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(r => r.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
                .Select(deeds => new Round([.. deeds.Select(d => Deed.Parse(d, cluster))])),
        ];
}
