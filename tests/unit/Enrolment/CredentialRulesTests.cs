using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

public sealed class CredentialRulesTests
{
    private RegistryState _state = RegistryDecider.Initial;
    private DateTimeOffset _time = DateTimeOffset.UnixEpoch;

    private Stamp Now => new(_time += TimeSpan.FromSeconds(1), Domains.HostA);

    [Fact]
    public void Name_with_a_valid_certificate_gets_another_only_by_retry_or_renewal_with_the_same_rights()
    {
        Assert.Null(Issue("a", key: "first"));
        Assert.Null(Issue("b", key: "first"));
        Assert.Equal(RefusalCodes.CredentialExists, Issue("c", key: "second"));
        Assert.Equal(RefusalCodes.CredentialExists, Issue("c", key: "first", role: "admin", isRenewal: true));
        Assert.Null(Issue("c", key: "second", isRenewal: true));
        Assert.Equal(["a", "b", "c"], _state.Credentials.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Rights_can_change_once_the_certificate_is_revoked_or_expired()
    {
        Assert.Null(Issue("a"));
        Run(new RevokeAccess(Now, "a"));
        Assert.Null(Issue("b", role: "admin"));
        _time += TimeSpan.FromDays(1);
        Assert.Null(Issue("c", role: "reader"));
    }

    [Fact]
    public void Long_expired_credentials_are_dropped_at_the_next_issue()
    {
        Assert.Null(Issue("a"));
        _time += CredentialRules.ExpiredRetention;
        Assert.Null(Issue("b"));
        _time += TimeSpan.FromDays(1);
        Assert.Null(Issue("c"));
        Assert.Equal(["b", "c"], _state.Credentials.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Full_list_refuses_another_credential()
    {
        Assert.Null(Issue("0"));
        var copies = Enumerable
            .Range(1, CredentialRules.MaxCredentials - 2)
            .Select(n => KeyValuePair.Create($"{n}", _state.Credentials["0"] with { Fingerprint = $"{n}" }));
        _state = _state with { Credentials = _state.Credentials.AddRange(copies) };

        Assert.Null(Issue("fits"));
        Assert.Equal(RefusalCodes.RequestInvalid, Issue("last"));
    }

    private string? Issue(string fingerprint, string key = "key", string role = "client", bool isRenewal = false) =>
        Run(new RecordCredential(new(Now, "billing", role, "", fingerprint, key, _time.AddDays(1)), isRenewal));

    private string? Run(RegistryCommand command)
    {
        var decision = RegistryDecider.Decide(command, _state);
        if (decision is Decision<RegistryEvent>.Accepted accepted)
            _state = accepted.Events.Aggregate(_state, RegistryDecider.Evolve);
        return (decision as Decision<RegistryEvent>.Refused)?.Reason.Code;
    }
}
