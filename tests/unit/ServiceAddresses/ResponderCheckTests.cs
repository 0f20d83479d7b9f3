using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.ServiceAddresses;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.ServiceAddresses;

public sealed class ResponderCheckTests
{
    /// <param name="rounds">
    /// The responders of each round. A capital letter confirms, 'w' is a witness, and '+' a holder's reachable daemon.
    /// </param>
    /// <param name="results">The result of each round: its responder, '-' for none, or '?' if it is undecided.</param>
    [Theory]
    [InlineData("h H H . .", "? h h - -")] // a holder that dies
    [InlineData("+h +H +h +h +h", "? h - ? -")] // a switch that keeps replying for it
    [InlineData("r r r .", "? - ? -")] // a router that replies for a vacant address
    [InlineData("+hr +Hr", "? h")] // both a router and a holder
    [InlineData("+h +. h . . r .", "? h ? h - ? -")] // a LAN that drops confirmations
    [InlineData("h H . hw . hw .", "? h - ? h ? h")] // a switch that starts to drop them
    [InlineData("h H . hw W", "? h - ? -")] // a switch that passes them to the witness
    [InlineData("h R", "? -")] // an announcement from another machine
    public void Reply_counts_only_if_it_is_confirmed_or_confirmations_do_not_arrive(string rounds, string results)
    {
        var (check, seen) = (ResponderCheck.Initial, new List<string>());
        foreach (var round in rounds.Split(' '))
        {
            var replies = round
                .Where(char.IsLetter)
                .Select(c => new ProbeReply(I("10.0.0.80"), $"{char.ToLowerInvariant(c)}")
                {
                    IsConfirmed = char.IsUpper(c),
                });
            var byKind = replies.ToLookup(reply => reply.Mac == "w");
            (check, var isDecided, var responder) = check.End([.. byKind[false]], [.. byKind[true]], round[0] == '+');
            seen.Add(isDecided ? responder ?? "-" : "?");
        }

        Assert.Equal(results, string.Join(' ', seen));
    }
}
