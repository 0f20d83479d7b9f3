namespace IpvlanActors.Runtime;

/// <summary>
/// Creates, updates and optionally removes networks to match a list. All steps are checked before the first one runs.
/// If a step still fails, the refusal <c>apply-incomplete</c> lists the steps that took effect.
/// </summary>
/// <remarks>The reply is the plan that was carried out, or that a dry run would carry out.</remarks>
public sealed record ApplyNetworksCommand(DesiredNetworks Desired, bool IsDryRun = false) : INodeCommand<ApplyPlan>;
