using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Registry;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

public class EnrolmentRulesTests
{
    private const string Token = "aaaaaaaaaaaa1111";
    private const string Replacement = "bbbbbbbbbbbb2222";
    private static readonly HostId Host = HostId.Parse("a0a1a2a3a4a5a6a7a8a9aaabacadaeaf");

    private RegistryState _state = RegistryDecider.Initial;
    private DateTimeOffset _time = DateTimeOffset.UnixEpoch;

    public EnrolmentRulesTests()
    {
        Run(new RegisterHost(Now, "h1"));
        Run(new CreateJoinToken(Now, Token, TimeSpan.FromHours(1), ""));
    }

    private Stamp Now => new(_time += TimeSpan.FromSeconds(1), Host);

    [Fact]
    public void First_key_wins_a_name_and_can_retry_before_and_after_registering()
    {
        Assert.Null(Enrol("h2", "first"));
        Assert.Equal(RefusalCodes.HostExists, Enrol("h2", "second"));
        Assert.Null(Enrol("h2", "first"));
        Run(new RegisterHost(Now, "h2"));
        _time += EnrolmentRules.ClaimLifetime;
        Assert.Equal(RefusalCodes.HostExists, Enrol("h2", "second"));
        Assert.Null(Enrol("h2", "first"));
    }

    [Fact]
    public void Name_is_released_when_its_host_never_registers_or_is_forgotten()
    {
        Assert.Null(Enrol("h2", "first"));
        _time += EnrolmentRules.ClaimLifetime;
        Assert.Null(Enrol("h2", "second"));
        Run(new RegisterHost(Now, "h2"));
        Run(new ForgetHost(Now, Host));
        Assert.Null(Enrol("h2", "third"));
    }

    [Theory]
    [InlineData("h1")]
    [InlineData("H1")]
    [InlineData("h1.example.com")]
    public void Equivalent_of_a_registered_or_revoked_name_is_refused(string name)
    {
        Assert.Equal(RefusalCodes.HostExists, Enrol(name));
        Run(new ForgetHost(Now, Host));
        Run(new RevokeAccess(Now, "h1"));
        Assert.Equal(RefusalCodes.Forbidden, Enrol(name));
    }

    [Fact]
    public void Wrong_expired_and_revoked_tokens_are_refused()
    {
        Assert.Equal(RefusalCodes.TokenInvalid, Enrol("h2", token: Token[..^1] + "0"));
        _time += TimeSpan.FromHours(1);
        Assert.Equal(RefusalCodes.TokenExpired, Enrol("h2"));
        Assert.Empty(_state.Enrolment.GetValidTokens(_time));
        Assert.Null(Run(new RevokeJoinToken(Now, EnrolmentState.GetTokenId(Token))));
        Assert.Equal(RefusalCodes.TokenInvalid, Enrol("h2"));
    }

    [Fact]
    public void Replacement_token_admits_one_key_for_its_unreachable_host()
    {
        Run(new CreateJoinToken(Now, Replacement, TimeSpan.FromHours(1), "h1"));
        Assert.Equal(RefusalCodes.TokenInvalid, Enrol("h2", "first", Replacement));
        Assert.Equal(
            RefusalCodes.HostExists,
            Run(new EnrolHost(Now, "h1", "first", Replacement) { Reachable = ["h1"] })
        );
        Assert.Null(Enrol("h1", "first", Replacement));
        Assert.Equal(RefusalCodes.HostExists, Enrol("h1", "second", Replacement));
    }

    [Fact]
    public void Claim_made_by_a_clock_that_was_ahead_blocks_neither_its_name_nor_a_replacement()
    {
        var (corrected, lasting) = (_time, "cccccccccccc3333");
        _time += TimeSpan.FromDays(200);
        Run(new CreateJoinToken(Now, lasting, TimeSpan.FromHours(1), ""));
        Assert.Null(Enrol("h2", "first", lasting));
        Assert.Null(Enrol("h3", "third", lasting));
        _time = corrected;

        Assert.Null(Enrol("h2", "second", lasting));
        Run(new CreateJoinToken(Now, Replacement, TimeSpan.FromHours(1), "h3"));
        Assert.Null(Enrol("h3", "fourth", Replacement));

        // The token expires later by the clock's error.
        _time += TimeSpan.FromDays(200);
        Assert.Null(Enrol("h4", "fifth", lasting));
        _time += TimeSpan.FromHours(2);
        Assert.NotNull(Enrol("h5", "sixth", lasting));
    }

    [Fact]
    public void Replacement_token_from_a_clock_that_was_ahead_admits_one_key()
    {
        Run(new CreateJoinToken(new(_time.AddDays(200), Host), Replacement, TimeSpan.FromHours(1), "h1"));
        Assert.Null(Enrol("h1", "first", Replacement));
        Assert.Equal(RefusalCodes.HostExists, Enrol("h1", "second", Replacement));
    }

    [Fact]
    public void Replacement_token_for_a_matching_name_admits_only_the_registered_name()
    {
        Run(new CreateJoinToken(Now, Replacement, TimeSpan.FromHours(1), "H1.example.com"));
        Assert.Equal(RefusalCodes.TokenInvalid, Enrol("H1", "first", Replacement));
        Assert.Null(Enrol("h1", "first", Replacement));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Tokens_end_when_the_registry_moves_or_recovers(bool moves)
    {
        Run(moves ? new InitializeCluster(Now, Host.Value, 2, default) : new BeginRegistryRecovery(Now, "restored", 1));
        Assert.Equal(RefusalCodes.TokenInvalid, Enrol("h2"));
    }

    [Fact]
    public void Recovering_registry_protects_the_names_in_the_last_catalogue()
    {
        var published = Catalogue.Empty with { Hosts = _state.Hosts };
        _state = RegistryDecider.Initial;
        Run(new BeginRegistryRecovery(Now, "promoted", 0));
        Run(new CreateJoinToken(Now, Token, TimeSpan.FromHours(1), ""));
        Assert.Equal(RefusalCodes.HostExists, Run(new EnrolHost(Now, "h1", "key", Token) { Published = published }));
    }

    [Fact]
    public void Host_with_the_ID_of_a_registered_or_enrolling_host_is_a_copy()
    {
        var template = new HostId(Guid.NewGuid());
        Assert.Equal(RefusalCodes.IdentityChanged, EnrolAs("h2", Host));
        Assert.Null(EnrolAs("h2", template));
        Assert.Equal(RefusalCodes.IdentityChanged, EnrolAs("h3", template));
        Assert.Null(EnrolAs("h2", template));
        Assert.Null(EnrolAs("h3", new(Guid.NewGuid())));

        string? EnrolAs(string name, HostId host) => Run(new EnrolHost(Now, name, name, Token) { NewHost = host });
    }

    [Fact]
    public void Key_of_a_replaced_or_forgotten_host_is_refused_for_a_new_ID_until_it_enrols_again()
    {
        var (old, replacement, other) = (
            new HostId(Guid.NewGuid()),
            new HostId(Guid.NewGuid()),
            new HostId(Guid.NewGuid())
        );
        Enrol("h2", "old");
        Run(new RegisterHost(new(_time, old), "h2"));
        Assert.Null(EnrolmentRules.CheckKey(_state, other, "old"));

        Run(new CreateJoinToken(Now, Replacement, TimeSpan.FromHours(1), "h2"));
        Assert.Null(Enrol("h2", "new", Replacement));
        Run(new ForgetHost(Now, old));
        Assert.NotNull(EnrolmentRules.CheckKey(_state, other, "old"));
        Assert.Null(EnrolmentRules.CheckKey(_state, replacement, "new"));
        Assert.Equal(RefusalCodes.HostExists, Enrol("h2", "third", Replacement));

        Run(new RegisterHost(new(_time, replacement), "h2"));
        Run(new ForgetHost(Now, replacement));
        Assert.NotNull(EnrolmentRules.CheckKey(_state, other, "new"));
        Assert.Null(Enrol("h2", "new"));
        Assert.Null(EnrolmentRules.CheckKey(_state, other, "new"));
    }

    [Fact]
    public void Number_of_valid_tokens_is_limited()
    {
        for (var n = 1; n < EnrolmentRules.MaxTokens; n++)
            Assert.Null(Run(new CreateJoinToken(Now, $"{n}", TimeSpan.FromHours(1), "")));
        Assert.Equal(RefusalCodes.RequestInvalid, Run(new CreateJoinToken(Now, "extra", TimeSpan.FromHours(1), "")));
    }

    private string? Enrol(string name, string key = "key", string token = Token) =>
        Run(new EnrolHost(Now, name, key, token));

    /// <summary>Applies a command and returns its refusal code, or null.</summary>
    private string? Run(RegistryCommand command)
    {
        var decision = RegistryDecider.Decide(command, _state);
        if (decision is Decision<RegistryEvent>.Accepted accepted)
            _state = accepted.Events.Aggregate(_state, RegistryDecider.Evolve);
        return (decision as Decision<RegistryEvent>.Refused)?.Reason.Code;
    }
}
