namespace IpvlanActors.Ctl.Commands;

/// <summary>The two options that supply a join token.</summary>
internal sealed class TokenOptions(string description)
{
    public Option<string?> Token { get; } = Flags.One("--token", "TOKEN", description);

    public Option<string?> File { get; } =
        Flags.One("--token-file", "FILE", "Read the token from a file, or from standard input with -");

    /// <summary>Makes the command refuse both options together.</summary>
    public Verb Validate(Verb verb)
    {
        verb.Validators.Add(result =>
        {
            if (result.GetResult(Token) is not null && result.GetResult(File) is not null)
                result.AddError("--token and --token-file cannot be combined");
        });
        return verb;
    }

    /// <param name="run">Receives the token, or null if neither option is given.</param>
    public Task<int> Read(Session session, Func<string?, Task<int>> run) =>
        session.Get(File) is { } path ? SecretFiles.Read(session, path, text => run(text)) : run(session.Get(Token));
}
