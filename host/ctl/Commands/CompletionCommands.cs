namespace IpvlanActors.Ctl.Commands;

/// <summary>Shell completion. The scripts query the binary, so they never become outdated.</summary>
internal static class CompletionCommands
{
    /// <summary>The Bash script. Bash splits words at "=" and "@", and replaces the "@" with the last part.</summary>
    private const string Bash = """
        _ipvlanctl() {
            local word line="${COMP_LINE:0:$COMP_POINT}" last="${COMP_WORDS[COMP_CWORD]}" before=""
            COMPREPLY=()
            [[ $last == "=" ]] && last=""
            [[ $line == *@"$last" ]] && last="@$last"
            [[ $line == *="$last" || $last == @* ]] && before="${line##* }" && before="${before%"$last"}"
            while IFS= read -r word; do
                [[ $word == "$before$last"* ]] && COMPREPLY+=("${word#"$before"}")
            done < <("${COMP_WORDS[0]}" complete "$COMP_POINT" "$COMP_LINE" 2>/dev/null)
            [[ ${COMPREPLY[*]} == *= ]] && compopt -o nospace 2>/dev/null
            return 0
        }
        complete -o default -F _ipvlanctl ipvlanctl

        """;

    /// <summary>The first and last lines take effect when zsh loads the script from its completion directory.</summary>
    private const string Zsh =
        "#compdef ipvlanctl\nautoload -U +X bashcompinit && bashcompinit\n"
        + Bash
        + "[[ $funcstack[1] != _ipvlanctl ]] || _bash_complete -o default -F _ipvlanctl\n";

    public static Verb Script(GlobalOptions globals)
    {
        var shell = new Argument<string>("SHELL") { Description = "bash or zsh" };
        shell.CompletionSources.Add("bash", "zsh");
        shell.Validators.Add(result =>
        {
            if (result.Tokens.Any(t => t.Value is not ("bash" or "zsh")))
                result.AddError($"SHELL: unsupported shell '{result.Tokens[0].Value}'. Must be bash or zsh");
        });
        return new Verb("completions", "Print a shell completion script", "source <(ipvlanctl completions bash)")
            .With(shell)
            .WithAction(globals, s => Task.FromResult(s.Print(s.Get(shell) == "zsh" ? Zsh : Bash)));
    }

    /// <summary>Builds the hidden command that the completion scripts call.</summary>
    public static Verb Complete(GlobalOptions globals, Command root)
    {
        var position = new Argument<int>("POSITION");
        var line = new Argument<string>("LINE");
        return new Verb("complete", "List completions for a command line", "ipvlanctl complete 14 'ipvlanctl netw'")
        {
            Hidden = true,
        }
            .With(position, line)
            .WithAction(globals, async s => s.Print(await GetCompletions(root, globals, s.Get(line), s.Get(position))));
    }

    private static async Task<string> GetCompletions(Command root, GlobalOptions globals, string line, int position)
    {
        NameCompleter.RegisterPlaceholders(root);
        var (spaced, flag) = SplitFlagValue(line, position);
        var parsed = root.Parse(spaced);
        var completions = await NameCompleter.ExpandPlaceholders(
            parsed.GetCompletions(position).Select(c => c.Label),
            parsed,
            globals
        );
        return string.Concat(completions.Select(w => $"{flag}{w}\n"));
    }

    /// <summary>Rewrites <c>--driver=ipv</c> as <c>--driver ipv</c>, which System.CommandLine can complete.</summary>
    /// <returns>The rewritten line and the prefix to restore on each completion.</returns>
    private static (string Line, string Flag) SplitFlagValue(string line, int position)
    {
        var input = line[..Math.Clamp(position, 0, line.Length)];
        var start = input.LastIndexOf(' ') + 1;
        var equals = input.IndexOf('=', start);
        return equals > 0 && input.AsSpan(start).StartsWith("--")
            ? ($"{line[..equals]} {line[(equals + 1)..]}", input[start..(equals + 1)])
            : (line, "");
    }
}
