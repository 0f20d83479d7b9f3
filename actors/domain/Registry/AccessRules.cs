namespace IpvlanActors.Domain.Registry;

/// <summary>Decides which revocations a command records or lifts.</summary>
internal static class AccessRules
{
    public static Decision<RegistryEvent> Decide(RevokeAccess command, RegistryState state)
    {
        if (state.Revoked.ContainsKey(command.Holder))
            return Outcome.Accept<RegistryEvent>();
        var hosts = GetMatches(command.Holder, state.Hosts.Values.Select(h => h.Name));
        return HostNames.AllMatch(hosts)
            ? Outcome.Accept<RegistryEvent>(new AccessRevoked(command.Stamp, command.Holder))
            : Outcome.Refuse<RegistryEvent>(
                RefusalCodes.ReferenceAmbiguous,
                $"cannot revoke {command.Holder}: it matches several hosts ({string.Join(", ", hosts)}). Specify a "
                    + "full name, or the SHA-256 of one certificate or token."
            );
    }

    /// <summary>
    /// Lifts a registered host's revocations under all of its names. Any other name must be exact, because
    /// <c>ci</c> and <c>ci.team</c> may be unrelated clients.
    /// </summary>
    public static Decision<RegistryEvent> Decide(AllowAccess command, RegistryState state)
    {
        var revoked = GetMatches(command.Holder, state.Revoked.Keys);
        var hosts = state.Hosts.Values.Select(h => h.Name).Where(h => revoked.Exists(r => HostNames.Match(r, h)));
        if (revoked.Count == 0 || (hosts.Any() && HostNames.AllMatch([command.Holder, .. revoked, .. hosts])))
            return Outcome.Accept<RegistryEvent>([.. revoked.Select(r => new AccessAllowed(command.Stamp, r))]);
        return revoked.Contains(command.Holder)
            ? Outcome.Accept<RegistryEvent>(new AccessAllowed(command.Stamp, command.Holder))
            : Outcome.Refuse<RegistryEvent>(
                RefusalCodes.ReferenceAmbiguous,
                $"cannot allow {command.Holder}: it is not revoked under that name, and {string.Join(" or ", revoked)} "
                    + "may refer to another holder. Specify the name as 'ipvlanctl access ls' shows it."
            );
    }

    private static List<string> GetMatches(string holder, IEnumerable<string> names) =>
        [.. names.Where(name => HostNames.Match(holder, name)).Distinct().Order(StringComparer.Ordinal)];
}
