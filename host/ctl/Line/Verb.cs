using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Line;

/// <summary>A command whose help includes examples.</summary>
internal sealed class Verb(string name, string description, params IReadOnlyList<string> examples)
    : Command(name, description)
{
    public IReadOnlyList<string> Examples { get; } = examples;

    /// <summary>The keys accepted by one of the command's options, listed under headings in the help.</summary>
    public IReadOnlyList<(string Heading, IReadOnlyList<(string Key, string Text)> Rows)> Keys { get; init; } = [];

    /// <summary>The heading that precedes this command in its parent's help, or null to continue a group.</summary>
    public string? Heading { get; private set; }

    /// <summary>The output type for --format templates, or null if only table and json are supported.</summary>
    public Func<ContractJson, JsonTypeInfo>? Fields { get; init; }

    /// <summary>The progress text shown on a terminal while the command waits.</summary>
    public string ProgressText { get; init; } = "waiting for ipvland";

    /// <summary>False if the request takes time in proportion to the amount of data.</summary>
    public bool HasTimeout { get; init; } = true;

    /// <summary>Whether another program runs the command, in which case it also validates unknown arguments.</summary>
    public bool IsForwarded
    {
        get;
        init
        {
            field = value;
            TreatUnmatchedTokensAsErrors = !value;
        }
    }

    /// <summary>Adds a Docker-compatible alias, such as <c>list</c> for <c>ls</c>.</summary>
    public Verb WithAlias(string alias)
    {
        Aliases.Add(alias);
        return this;
    }

    public Verb With(params ReadOnlySpan<Symbol> symbols)
    {
        foreach (var symbol in symbols)
        {
            if (symbol is Argument argument)
                Add(argument);
            else if (symbol is Option option)
                Add(option);
            else if (symbol is Command command)
                Add(command);
        }

        return this;
    }

    /// <summary>Adds commands that the help lists under a heading of their own.</summary>
    public Verb WithGroup(string heading, params ReadOnlySpan<Verb> verbs)
    {
        verbs[0].Heading = heading;
        return With([.. verbs]);
    }

    public Verb WithAction(GlobalOptions globals, Func<Session, Task<int>> run)
    {
        Validators.Add(result =>
        {
            if (result.GetResult(globals.Format) is { Tokens: [{ Value: { Length: > 0 } format }] })
                ValidateFormat(format, result.AddError);
        });
        Validators.Add(globals.ValidateConnection);
        SetAction(
            async (parsed, cancel) =>
            {
                using var session = new Session(parsed, globals, cancel);
                return await run(session);
            }
        );
        return this;
    }

    private void ValidateFormat(string format, Action<string> addError)
    {
        if (!Template.IsTemplate(format))
            return;
        if (Fields is null)
            addError($"--format: '{format}' must be table or json");
        else if (Template.Parse(format, Fields(ContractJson.Default)).Wrong is { } error)
            addError($"--format: {error}");
    }
}
