using System.Net.Sockets;

namespace IpvlanActors.Ctl.Docker;

/// <summary>Runs one invocation of <c>docker migrate</c>: plans or resumes, and rolls back if a step fails.</summary>
internal sealed class Migration(Session session, MigrationApi docker, string network, bool isRollback)
{
    private readonly MigrationTarget _target = new(session);

    /// <param name="driver">Docker's name for the ipvland driver, or null to detect it.</param>
    /// <exception cref="MigrationException">The migration was refused before any change.</exception>
    public async Task<int> Run(string? driver, bool isDryRun)
    {
        var stored = await MigrationPlan.Load(docker, network);
        var (plan, notes) = stored is null
            ? await new MigrationPlanner(docker, _target, driver).Plan(network, isRollback)
            : (stored, [$"found an unfinished migration of network {network}"]);
        notes.ForEach(session.WriteNote);
        if (plan is null)
        {
            return Report(
                new(network, (await docker.FindNetwork(network))?.Driver ?? "", MigrationReport.Unchanged, [])
            );
        }

        var target = isRollback ? plan.BuiltIn : plan.Ipvland;
        await new DefinitionCheck(docker, plan).Run(target);
        if (isDryRun)
        {
            var containers = plan.Containers.Select(c =>
                ContainerOutcome.Of(c, ContainerOutcome.GetState(c.WasRunning))
            );
            return Report(new(network, target.Driver, MigrationReport.Planned, [.. containers]));
        }

        if (stored is null)
            await plan.Save(docker);
        return await Move(
            new(docker, plan, _target.WaitForParent),
            plan,
            isRollback,
            undoOnFailure: !isRollback || stored is null
        );
    }

    /// <summary>
    /// Prevents concurrent migrations of a network. The lock is an abstract socket, which the kernel releases when the
    /// process ends.
    /// </summary>
    public static IDisposable Lock(string dockerSocket, string network)
    {
        // A socket name has at most 107 bytes. SHA-256 would make ipvlanctl depend on OpenSSL.
        var key = $"{dockerSocket} {network}".Aggregate(0UL, (hash, c) => unchecked((hash * 1_099_511_628_211) + c));
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Bind(new UnixDomainSocketEndPoint($"\0ipvlanctl-migrate-{key}"));
            return socket;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            socket.Dispose();
            throw MigrationException.Refuse(
                $"another ipvlanctl is migrating network {network}. Wait for it to finish."
            );
        }
    }

    private async Task<int> Move(MigrationRunner runner, MigrationPlan plan, bool toBuiltIn, bool undoOnFailure)
    {
        var target = toBuiltIn ? plan.BuiltIn : plan.Ipvland;
        try
        {
            var outcomes = await runner.MoveTo(target);
            foreach (var (before, after) in plan.Containers.Zip(outcomes))
            {
                if (before.WasRunning && after.State == ContainerOutcome.Stopped)
                    session.WriteNote($"container {after.Name} has stopped. Start it with 'docker start {after.Name}'");
            }

            return Report(
                new(network, target.Driver, toBuiltIn ? MigrationReport.RolledBack : MigrationReport.Migrated, outcomes)
            );
        }
        catch (MigrationException e)
        {
            var exitCode = session.ReportError(e.Error);
            if (undoOnFailure && e.Error is NodeCallError)
                return Math.Max(exitCode, await Move(runner, plan, !toBuiltIn, undoOnFailure: false));
            session.WriteNote(
                "the migration is unfinished, and containers may be disconnected. Run 'ipvlanctl docker migrate "
                    + $"{network}' to resume it, or add --rollback to return to Docker's driver"
            );
            return exitCode;
        }
    }

    private int Report(MigrationReport report)
    {
        report.Write(session);
        return ExitCode.Success;
    }
}

/// <summary>Ends a migration with an error for the user.</summary>
internal sealed class MigrationException(NodeCallResult error, Exception? cause = null) : Exception(null, cause)
{
    /// <summary>The error code of a migration that changed nothing.</summary>
    public const string RefusedCode = "migration-refused";

    /// <summary>The error code of a request that dockerd rejected.</summary>
    public const string FailedCode = "migration-failed";

    public NodeCallResult Error { get; } = error;

    public static MigrationException Refuse(params IEnumerable<string> reasons) =>
        new(new NodeCallError([.. reasons.Select(text => new ProblemReason(RefusedCode, text))]));

    public static MigrationException Fail(string text, Exception? cause = null) =>
        new(new NodeCallError([new(FailedCode, text)]), cause);
}
