namespace IpvlanActors.Ctl.Compose;

/// <summary>A flag of Compose with its value, or a word that is not a flag.</summary>
/// <param name="Flag">The flag's name, or null for a word.</param>
/// <param name="Words">The arguments as they were typed.</param>
internal sealed record ComposeWord(string? Flag, string? Value, string[] Words);

/// <summary>Compose's command line, parsed only as far as is needed to find the command and its services.</summary>
/// <param name="Options">The flags before the command.</param>
/// <param name="Rest">What follows the command.</param>
internal sealed record ComposeArguments(List<ComposeWord> Options, string? Command, List<ComposeWord> Rest)
{
    private static readonly string[] GlobalValueFlags =
        "-f --file -p --project-name --project-directory --profile --env-file --ansi --progress --parallel".Split(' ');

    /// <summary>The flags of <c>up</c>, <c>create</c>, <c>down</c>, <c>run</c> and <c>exec</c> with a value.</summary>
    private static readonly string[] ValueFlags = (
        "--attach --no-attach --exit-code-from --pull --scale -t --timeout --wait-timeout --rmi --index -e --env "
        + "--env-from-file --entrypoint -l --label --name -p --publish -u --user -v --volume -w --workdir --cap-add "
        + "--cap-drop"
    ).Split(' ');

    /// <summary>Whether the command's first word is a service, and the rest is for its container.</summary>
    public bool RunsProgram => Command is "run" or "exec";

    public IEnumerable<string> Services =>
        Rest.Where(w => w.Flag is null)
            .Take(RunsProgram ? 1 : int.MaxValue)
            .Select(w => Command == "scale" ? w.Value!.Split('=')[0] : w.Value!);

    /// <summary>The flags of Compose and its command, without those of a program in the container.</summary>
    public IEnumerable<ComposeWord> Flags => Options.Concat(Rest.Where(w => w.Flag is not null));

    public static ComposeArguments Parse(IEnumerable<string> arguments)
    {
        var words = new Stack<string>(arguments.Reverse());
        var (options, rest) = (new List<ComposeWord>(), new List<ComposeWord>());
        while (words.TryPeek(out var next) && next.StartsWith('-'))
            options.Add(Read(words, GlobalValueFlags, splitsSwitches: false));
        words.TryPop(out var command);

        // -v and -t take a value for some commands, and are switches for others.
        var runsProgram = command is "run" or "exec";
        string[] valueFlags = [.. ValueFlags.Except(runsProgram ? ["-t"] : ["-v", "-w"])];
        while (words.Count > 0 && !(runsProgram && rest is [.., { Flag: null }]))
            rest.Add(Read(words, valueFlags, splitsSwitches: runsProgram || command is "up" or "create" or "down"));
        return new(options, command, [.. rest, .. words.Select(word => new ComposeWord(null, word, [word]))]);
    }

    public static IEnumerable<string> ToWords(IEnumerable<ComposeWord> words) => words.SelectMany(w => w.Words);

    public bool Has(params string[] flags) => Flags.Any(w => flags.Contains(w.Flag) && w.Value != "false");

    public IEnumerable<string> GetValues(params string[] flags) =>
        Flags.Where(w => flags.Contains(w.Flag)).Select(w => w.Value).OfType<string>();

    /// <summary>Returns whether <c>run</c> publishes a port of the service with a flag that names no address.</summary>
    public bool AddsPortWithoutAddress(string service) =>
        Services.Contains(service)
        && (this with { Options = [] })
            .GetValues("-p", "--publish")
            .Any(port => port.Split(':') is not [[_, ..], _, _, ..]);

    /// <param name="splitsSwitches">Whether every flag with a value is known, so that <c>-dp</c> is two flags.</param>
    private static ComposeWord Read(Stack<string> words, string[] valueFlags, bool splitsSwitches)
    {
        var word = words.Pop();
        if (splitsSwitches && word is ['-', not '-', not '=', ..] && !valueFlags.Contains(word[..2]))
        {
            words.Push($"-{word[2..]}");
            word = word[..2];
        }

        return word.Split('=', 2) switch
        {
            _ when !word.StartsWith('-') => new(null, word, [word]),
            [var flag] when valueFlags.Contains(flag) && words.TryPop(out var value) => new(flag, value, [word, value]),
            [{ Length: > 2 } flag, ..] when valueFlags.Contains(flag[..2]) => new(flag[..2], word[2..], [word]),
            var parts => new(parts[0], parts.ElementAtOrDefault(1), [word]),
        };
    }
}
