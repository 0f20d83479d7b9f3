using System.Collections.Immutable;
using System.Globalization;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>The kinds of step in a cluster test scenario. Normal operations are listed first, then faults.</summary>
public enum Act
{
    /// <summary>Creates a network of the kind chosen by <c>Step.Number</c>.</summary>
    Create,
    RemoveNetwork,

    /// <summary>Connects a container to the network chosen by <c>Step.Number</c>.</summary>
    Join,

    /// <summary>
    /// Connects a container with a fixed IP chosen by <c>Step.Number</c>, possibly from another host's address block.
    /// </summary>
    JoinAt,
    Remove,

    /// <summary>Deletes a container's namespace without notifying the daemon.</summary>
    Die,

    /// <summary>Runs an invalid command, which must be rejected.</summary>
    Bogus,

    /// <summary>
    /// Restarts the daemon while a container pings: with SIGKILL if <c>Step.Number</c> is even, otherwise gracefully.
    /// </summary>
    Restart,
    Kill,
    Stop,
    Start,

    /// <summary>Simulates a power failure, which clears the machine's kernel state.</summary>
    PowerOff,
    Boot,

    /// <summary>Powers off all hosts, then boots them in an order chosen by <c>Step.Number</c>.</summary>
    Blackout,

    /// <summary>Drops all traffic between two hosts.</summary>
    Part,

    /// <summary>Drops all traffic between one host and the others.</summary>
    Isolate,

    /// <summary>Drops traffic from the first host to the second.</summary>
    PartOneWay,

    /// <summary>Drops cluster traffic between two daemons, but not traffic between their containers.</summary>
    PartAgents,

    /// <summary>Ends every partition.</summary>
    Mend,
    Flap,

    /// <summary>Changes the host's underlay addresses.</summary>
    Renumber,

    /// <summary>Deletes one of the daemon's routes or links externally.</summary>
    Meddle,
    LoseParent,
    ParentBack,
    FillDisk,
    FreeDisk,

    /// <summary>Backs up the data directory.</summary>
    CopyDisk,

    /// <summary>Reboots the machine with its data directory restored from a backup.</summary>
    RestoreDisk,

    /// <summary>Reboots <c>Step.Other</c> with a copy of the disk of <c>Step.Host</c>, which keeps running.</summary>
    Clone,

    /// <summary>Reboots a cloned machine with its original disk.</summary>
    Unclone,

    /// <summary>Makes <c>Step.Host</c> remove the powered-off <c>Step.Other</c> with <c>cluster forget</c>.</summary>
    Forget,

    /// <summary>Moves the host's clock forwards or backwards by whole days, chosen by <c>Step.Number</c>.</summary>
    ClockJump,

    /// <summary>Restarts the host with a configuration that is incompatible with the cluster.</summary>
    Misfit,

    /// <summary>Undoes <c>Misfit</c>: restarts the host with a configuration that matches the cluster.</summary>
    Fit,

    /// <summary>Sends garbage from the first host to the second host's cluster port.</summary>
    Noise,
}

/// <param name="Host">The zero-based host index.</param>
/// <param name="Other">The index of the second host, or -1 if the step involves only one.</param>
/// <param name="Number">Selects a variant of the step, modulo the number of variants.</param>
public sealed record Step(Act Act, int Host, int Other = -1, int Number = 0)
{
    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Act} h{Host + 1}{(Other < 0 ? "" : $" h{Other + 1}")}{(Number == 0 ? "" : $" {Number}")}"
        );

    public static bool NeedsTwoHosts(Act act) =>
        act is Act.Part or Act.PartOneWay or Act.PartAgents or Act.Clone or Act.Forget or Act.Noise;

    /// <exception cref="FormatException">The text is not a valid step.</exception>
    public static Step Parse(string text, int hostCount)
    {
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (!Enum.TryParse<Act>(words[0], ignoreCase: true, out var act) || !char.IsLetter(words[0][0]))
            throw Invalid($"unknown action '{words[0]}'; expected one of {string.Join(", ", Enum.GetNames<Act>())}");
        var hosts = words.Skip(1).TakeWhile(w => w[0] == 'h').Select(ParseHost).ToArray();
        var required = NeedsTwoHosts(act) ? 2 : 1;
        if (hosts.Length != required)
        {
            throw Invalid(
                $"{act} needs {(required == 2 ? "two hosts" : "one host")}, as in "
                    + $"'{new Step(act, 0, required == 2 ? 1 : -1)}', but got {hosts.Length}"
            );
        }

        if (hosts.Distinct().Count() < required)
            throw Invalid("the two hosts must be different");
        return new(act, hosts[0], required == 2 ? hosts[1] : -1, ParseNumber(words[(1 + required)..]));

        int ParseHost(string word) =>
            int.TryParse(word[1..], NumberStyles.None, CultureInfo.InvariantCulture, out var n)
            && n >= 1
            && n <= hostCount
                ? n - 1
                : throw Invalid($"invalid host '{word}'; expected h1 to h{hostCount}");

        int ParseNumber(string[] rest) =>
            rest switch
            {
                [] => 0,
                [var word] when int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var n) => n,
                _ => throw Invalid($"expected at most one number after the hosts, not '{string.Join(' ', rest)}'"),
            };

        FormatException Invalid(string reason) => new($"Step '{text}': {reason}.");
    }
}

/// <summary>
/// A list of steps with a parseable text form, such as <c>Create h1; Join h2 17; Part h1 h2</c>. Save regression
/// schedules as text, because a seed produces different steps when the weights change.
/// </summary>
public sealed partial record Schedule(int Hosts, ImmutableArray<Step> Steps)
{
    /// <summary>Whether the registry stays on the first host, without replicas.</summary>
    public bool HasOneVoter { get; init; }

    public override string ToString() => string.Join("; ", Steps);

    public static Schedule Parse(int hosts, string text) =>
        new(
            hosts,
            [
                .. text.Split([';', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                    .Select(s => Step.Parse(s, hosts)),
            ]
        );

    /// <summary>A three-host test scenario containing every kind of step.</summary>
    public static Schedule AllActions { get; } =
        Parse(
            3,
            """
            Create h1; Create h2 2; Join h1; Join h2; Join h3 1; Bogus h1 1; Noise h2 h3
            PartOneWay h1 h2; JoinAt h2 9; Mend h1; PartAgents h1 h3; Join h3; Isolate h2; Join h2; Part h1 h2; Mend h1
            CopyDisk h1; Create h1 3; Join h1 2; Flap h2; Die h3; Meddle h1 3; Renumber h2 4
            LoseParent h3; ParentBack h3; FillDisk h3; Join h3; FreeDisk h3; RestoreDisk h1; Remove h2; RemoveNetwork h2 1
            ClockJump h1; ClockJump h3 5; Restart h3; Misfit h2; Fit h2; Kill h3; Start h3; Stop h2; Start h2
            PowerOff h2; Forget h1 h2; Join h3; Boot h2; Join h2; Clone h2 h3; Join h3; Unclone h3; Blackout h1 5; Join h3
            """
        );

    /// <summary>The same seed, hosts, length and weights give the same steps.</summary>
    public static Schedule Random(int seed, int hosts, int length, ImmutableDictionary<Act, int>? weights = null) =>
        new Generator(seed, hosts, weights ?? DefaultWeights).Generate(length);

    /// <summary>The default step weights, chosen so that about half the steps are normal operations.</summary>
    public static ImmutableDictionary<Act, int> DefaultWeights { get; } =
        new Dictionary<Act, int>
        {
            [Act.Create] = 6,
            [Act.RemoveNetwork] = 3,
            [Act.Join] = 22,
            [Act.JoinAt] = 12,
            [Act.Remove] = 10,
            [Act.Die] = 3,
            [Act.Bogus] = 3,
            [Act.Restart] = 6,
            [Act.Kill] = 4,
            [Act.Stop] = 2,
            [Act.Start] = 12,
            [Act.PowerOff] = 3,
            [Act.Boot] = 12,
            [Act.Blackout] = 1,
            [Act.Part] = 4,
            [Act.Isolate] = 3,
            [Act.PartOneWay] = 4,
            [Act.PartAgents] = 3,
            [Act.Mend] = 14,
            [Act.Flap] = 3,
            [Act.Renumber] = 2,
            [Act.Meddle] = 4,
            [Act.LoseParent] = 2,
            [Act.ParentBack] = 10,
            [Act.FillDisk] = 2,
            [Act.FreeDisk] = 10,
            [Act.CopyDisk] = 3,
            [Act.RestoreDisk] = 4,
            [Act.Clone] = 2,
            [Act.Unclone] = 10,
            [Act.Forget] = 6,
            [Act.ClockJump] = 3,
            [Act.Misfit] = 2,
            [Act.Fit] = 10,
            [Act.Noise] = 3,
        }.ToImmutableDictionary();
}
