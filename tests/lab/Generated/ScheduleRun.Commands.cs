using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// The check that valid commands succeed on the hosts that must work.
internal sealed partial class ScheduleRun
{
    public const string Commands = "required commands";

    /// <summary>The refusals of a command that an earlier attempt has already carried out.</summary>
    private static readonly string[] RefusalsOfRepetitions =
    [
        "credential-exists",
        "endpoint-exists",
        "endpoint-unknown",
        "interface-exists",
        "network-exists",
        "network-removing",
        "network-unknown",
        "rule-unknown",
    ];

    /// <summary>Whether this round has had neither a fault nor administration.</summary>
    private bool IsUndisturbed => !_steps.Exists(s => s.Act is >= Act.Restart and < Act.Heal);

    /// <summary>
    /// Runs a valid command. A host that must work has to accept it: immediately in an undisturbed round, and otherwise
    /// within <see cref="Bound.Outage"/>.
    /// </summary>
    /// <param name="mayRefuse">Returns whether the model permits a refusal with this code.</param>
    /// <param name="doubt">The entry for <see cref="_doubts"/> if an attempt fails.</param>
    /// <returns>The result of the last attempt.</returns>
    private async Task<ShellResult> RunCommand(
        FaultyHost host,
        string command,
        Func<string, bool>? mayRefuse = null,
        string? doubt = null
    )
    {
        ShellResult? result = null;
        var mayHaveRun = doubt is not null && _doubts.Contains(doubt);
        if (!MustAccept())
            return await Attempt();
        await Require("refused", Bound.Outage, async () =>
        {
            if ((await Attempt()).ExitCode == Support.Ctl.Success)
            {
                Count(Commands, 1);
                return null;
            }

            var code = Regex.Match(result!.Err, @"\[([a-z-]+)\]$", RegexOptions.Multiline).Groups[1].Value;
            if (mayRefuse?.Invoke(code) == true || (mayHaveRun && RefusalsOfRepetitions.Contains(code)))
                return null;

            // 'network create' does not wait for the other hosts to learn of the network.
            var (refusal, isEarly) = ($"{host.Name} refused {Describe(result)}", code == "network-unknown");
            if (IsUndisturbed && !isEarly)
            {
                Report(new("refused", refusal));
                return null;
            }

            Log(refusal);
            mayHaveRun |= !isEarly;
            RecordVoters(await host.Ctl.Cluster());
            return MustAccept() ? refusal : null;
        });
        return result ?? throw new LabException($"'{command}' did not return on {host.Name}.");

        bool MustAccept() => _conditions.MustWork(host) && !_mayHaveLostChanges;

        async Task<ShellResult> Attempt()
        {
            result = await host.Ctl.Run(command);
            if (result.ExitCode == Support.Ctl.NotInForce) // The change is recorded, and the error names the hosts.
                result = result with { ExitCode = Support.Ctl.Success };
            if (result.ExitCode != Support.Ctl.Success && doubt is not null)
                _doubts.Add(doubt);
            return result;
        }
    }

    /// <summary>
    /// Runs a change, which must then be in force on every host that the command does not name. The flows of a named
    /// host are not checked, so in an undisturbed round a repetition of the command must soon name none.
    /// </summary>
    private async Task<ShellResult> Change(FaultyHost host, string command, string doubt)
    {
        var result = await RunCommand(host, command, doubt: doubt);
        var isRepeatable = !command.StartsWith("policy rm", StringComparison.Ordinal);
        if (IsUndisturbed && isRepeatable && IsUnconfirmed(result))
        {
            await Require("liveness", Bound.Change, async () =>
            {
                result = await RunCommand(host, command, doubt: doubt);
                return IsUnconfirmed(result) ? $"{host.Name} gets no confirmation for {Describe(result)}" : null;
            });
        }

        var (hasFailed, words) = (result.ExitCode != Support.Ctl.Success, result.Err.Split(' ', ',', ':', '.'));
        _model.Outdated.UnionWith(
            _machines.Where(m => hasFailed || m.Damage.Count > 0 || words.Contains(m.Name)).Select(m => m.Name)
        );
        return result;
    }

    private static bool IsUnconfirmed(ShellResult result) =>
        result.Err.Contains("may not be in force", StringComparison.Ordinal);
}
