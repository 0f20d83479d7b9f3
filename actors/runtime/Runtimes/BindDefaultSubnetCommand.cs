using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Commands;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>
/// Binds a Docker network that was created without a subnet, so that only its name can identify it. It joins an
/// equivalent network of that name, or else gets a new one. Idempotent.
/// </summary>
/// <param name="Request">The definition, with a generated name and with Docker's pools as its subnets.</param>
/// <param name="Id">The ID of a new network.</param>
/// <param name="Key">Docker's ID for the network.</param>
public sealed record BindDefaultSubnetCommand(NetworkRequest Request, NetworkId Id, string Key)
    : AdminCommand<NetworkReply>(CommandQueue.Networks)
{
    /// <summary>An attempt fails only if another host creates or removes a network concurrently.</summary>
    private const int MaxAttempts = 10;

    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Docker's name for the network, or null to only check the definition.</summary>
    public string? Name { get; init; }

    /// <summary>The Compose project, or null.</summary>
    public string? Project { get; init; }

    /// <summary>
    /// Whether <see cref="Name"/> means the same network on every host. A name that Compose derives from the project's
    /// directory does not, because unrelated projects often have the same one.
    /// </summary>
    public bool IsNameGlobal { get; init; }

    public override Refusal? CheckLimits() =>
        NetworkSpecReader.CheckLimits(Request)
        ?? InputLimits.CheckLength(("runtime network ID", Key), ("name", Name), ("project", Project));

    public override async Task<Result<NetworkReply>> Handle(CommandContext context)
    {
        var (spec, refusals) = NetworkSpecReader.Read(Request);
        if (spec is null)
            return new Refused(refusals);
        if (Name is null)
        {
            // An update may have changed the parent's mode, which the definition would conflict with.
            return ClusterNetworks.GetAll(context.Models).Values.Any(n => DockerOrigin.HadDefinition(n, spec))
                ? new NetworkReply(Id, spec.Name)
                : await context.NetworkCreation.Check(Request);
        }

        var request = Request with { Labels = DockerOrigin.CreateLabels(Name, context.Node.HostName, Project) };
        if (IsNameGlobal && NetworkSpecReader.Read(request with { Name = Name }).Spec is not null)
            request = request with { Name = Name };
        for (var attempt = 1; ; attempt++)
        {
            var result = await JoinOrCreate(request, spec, context);
            var code = attempt < MaxAttempts ? result.Refusal?.Code : null;
            if (code == RefusalCodes.SubnetTaken && !request.Subnets.IsEmpty)
                request = request with { Subnets = [], Ipv6 = spec.GetSubnets(IpFamily.V6).Any() };
            else if (!await WaitForConcurrentChange(code, request.Name, context))
                return result;
        }
    }

    /// <summary>Waits until this host sees the creation or removal that caused a refusal.</summary>
    /// <returns>False if the refusal has another cause.</returns>
    private async Task<bool> WaitForConcurrentChange(string? code, string name, CommandContext context) =>
        code is RefusalCodes.NetworkExists or RefusalCodes.NetworkUnknown
        && await context.Models.WaitUntil(
            () => FindCandidate(name, context) is not null == (code == RefusalCodes.NetworkExists),
            CatalogueTimeout
        );

    private async Task<Result<NetworkReply>> JoinOrCreate(
        NetworkRequest request,
        NetworkSpec spec,
        CommandContext context
    )
    {
        var models = context.Models;
        if ((BindRules.Find(Key, models.View.Current) ?? (models.GetSpec(Id) is null ? null : Id)) is { } own)
            return await Bind(own, spec, context);
        if (FindCandidate(request.Name, context) is var (id, existing))
        {
            var differences = await FindDifferences(id, existing, spec, context);
            if (differences.Count == 0)
                return await Join(id, existing, spec, context);
            if (ProtectionGap.Find(spec.Options, existing) is { } gap && gap.Explains(differences))
            {
                var isOwner =
                    DockerOrigin.IsFrom(existing, Name!, context.Node.HostName)
                    || (Project is not null && DockerOrigin.GetProject(existing) == Project);
                var refusal = isOwner
                    ? await context.SharedNetworks.Protect(id, spec)
                    : gap.ToRefusal(RefusalCodes.NetworkDiffers);
                return refusal ?? await Join(id, existing, spec, context);
            }

            if (DockerOrigin.IsUpdated(existing) && DockerOrigin.IsFrom(existing, Name!, context.Node.HostName))
                return RefuseToDiscardUpdate(id, differences);
            if (IsUsedByOwnProject(existing, context.Node.HostName) || HasProjectOnOtherHosts(id, context))
                return RefuseToSplit(existing, spec, differences);
            context.Log.Warning(
                "Docker network {Name} gets a separate network, because the cluster's network of that name {Cause}",
                Name,
                string.Join(", and ", differences)
            );
            request = request with { Name = Request.Name };
        }

        if (!IsNameGlobal && ClusterNetworks.GetAll(models).Values.Any(n => IsOnOtherHost(n, context.Node.HostName)))
        {
            return new Refusal(
                RefusalCodes.NetworkDiffers,
                $"project {Project} has network {Name} on another host, and this host would get a separate one. To "
                    + $"share it, add a line such as 'name: {Project}' to the network on all hosts. It must not start "
                    + $"with '{Project}_'. If the projects are unrelated, rename one with 'docker compose -p'."
            );
        }

        var created = await context.NetworkCreation.Handle(new(request) { Id = Id });
        return created.Refused is null ? await Bind(Id, spec, context) : created;
    }

    /// <summary>
    /// Finds the network that this Docker network had before it was re-created, or else its namesake.
    /// </summary>
    private (NetworkId Id, NetworkSpec Spec)? FindCandidate(string name, CommandContext context) =>
        ClusterNetworks
            .GetAll(context.Models)
            .Where(n => n.Value.Name == name || DockerOrigin.IsFrom(n.Value, Name!, context.Node.HostName))
            .OrderBy(n => n.Value.Name == name)
            .Select(n => ((NetworkId, NetworkSpec)?)(n.Key, n.Value))
            .FirstOrDefault();

    private async Task<List<string>> FindDifferences(
        NetworkId id,
        NetworkSpec existing,
        NetworkSpec spec,
        CommandContext context
    )
    {
        var models = context.Models;
        await models.WaitUntil(() => context.SharedNetworks.IsAttachFinished(id), CatalogueTimeout);
        var local = models.View.Current.Networks.GetValueOrDefault(id);
        var parents = (
            context.NetworkCreation.ResolveParent(Id, spec, await context.Kernel.GetLinks()),
            local?.Parent?.Name.Value ?? existing.Parents.ForHost(context.Node.HostName)
        );
        var families = spec.Subnets.Select(s => s.Prefix.Family).Where(f => !existing.GetSubnets(f).Any());
        var differences = NetworkEquivalence
            .FindDifferences(Request, spec with { Subnets = [] }, existing, parents)
            .Concat(families.Select(family => $"has no {family.Name()} subnet"))
            .ToList();
        if (local?.Binding is { IsRemoved: false } binding && binding.Key != Key)
            differences.Add("is bound to another Docker network on this host");
        return differences;
    }

    private async Task<Result<NetworkReply>> Join(
        NetworkId id,
        NetworkSpec existing,
        NetworkSpec spec,
        CommandContext context
    )
    {
        if (context.Models.AttachFailures.Current.GetValueOrDefault(id) is { } failure)
            return failure;

        // The replacement of a removed Docker network is recorded later, so that it works without the registry.
        if (
            context.Models.View.Current.Networks.GetValueOrDefault(id)?.Binding is null
            && await context.SharedNetworks.AddUser(id, NetworkUsers.ForDocker(Key)) is { } refusal
        )
        {
            return refusal;
        }

        if (Project is not null && DockerOrigin.GetProject(existing) is { } other && other != Project)
            context.Log.Warning("Compose projects {Project} and {Other} share network {Name}", Project, other, Name);
        return await Bind(id, spec, context);
    }

    private async Task<Result<NetworkReply>> Bind(NetworkId id, NetworkSpec spec, CommandContext context)
    {
        ImmutableArray<Prefix> pools = [.. spec.Subnets.Select(s => s.Prefix)];
        var refusal = await context.Bindings.Bind(
            new(id, Key, id == Id)
            {
                Pools = pools,
                Protection = ProtectionGap.Record(spec.Options),
                ExpectsContainers = true,
            }
        );
        return refusal is null ? new NetworkReply(id, context.GetLocalName(id) ?? spec.Name) : refusal;
    }

    private bool IsOnOtherHost(NetworkSpec network, string host) =>
        DockerOrigin.GetName(network) == Name && !DockerOrigin.IsFrom(network, Name!, host);

    /// <summary>Unrelated projects may use one name with different options. They get separate networks.</summary>
    private bool IsUsedByOwnProject(NetworkSpec existing, string host) =>
        Project is not null
        && DockerOrigin.GetProject(existing) == Project
        && (NetworkUsers.HasAny(existing) || !DockerOrigin.IsFrom(existing, Name!, host));

    /// <summary>
    /// A network records only the project that created it. Compose reuses an existing Docker network without calling
    /// the plugin, so other projects are known only by their containers.
    /// </summary>
    private bool HasProjectOnOtherHosts(NetworkId id, CommandContext context)
    {
        var key = context.Models.Catalogue.Current.GetKey(id);
        return Project is not null
            && context.Models.Directory.Current.All.Any(e =>
                e.Host != context.Node.Host && e.Network == key && e.Names.Project == Project
            );
    }

    private Refusal RefuseToSplit(NetworkSpec existing, NetworkSpec spec, List<string> differences)
    {
        var options = NetworkEquivalence.FindDifferentOptions(spec, existing).ToList();
        var canUpdate =
            options.Count == differences.Count && options.TrueForAll(o => o.Effect < ChangeEffect.RequiresNoEndpoints);
        var flags = string.Join(' ', options.Select(o => $"-o {o.Format(spec.Options)}"));
        return new(
            RefusalCodes.NetworkDiffers,
            $"project {Project} shares network {Name} with other hosts, and it {string.Join(", and ", differences)}. "
                + (
                    canUpdate
                        ? $"Run 'ipvlanctl network update {flags} {existing.Name}', then start the project again."
                        : "Run 'docker compose down' on every host first, or give the network a new name."
                )
        );
    }

    private Refusal RefuseToDiscardUpdate(NetworkId id, List<string> differences) =>
        new(
            RefusalCodes.NetworkDiffers,
            $"network {Name} was kept because it has been updated, and it {string.Join(", and ", differences)}. Match "
                + $"its settings, or remove it with 'ipvlanctl network rm {id.Short}'."
        );
}
