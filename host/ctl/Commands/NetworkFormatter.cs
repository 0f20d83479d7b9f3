using System.Text.Json;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Ctl.Commands;

/// <summary>Formats networks as tables and detail views.</summary>
internal static class NetworkFormatter
{
    public static ListCommandBuilder<NetworkSummary> List() =>
        new(c => c.NetworkSummary, "IDs", NetworkSummary.Columns) { Formatters = { ["mode"] = FormatMode } };

    public static ListCommandBuilder<NetworkSummary> ListPast(ReplayOption at) =>
        new(c => c.NetworkSummary, "IDs", [.. NetworkSummary.Columns.Where(c => c.Field != "state")])
        {
            RowsProperty = "networks",
            Replay = at,
            Formatters = { ["mode"] = FormatMode },
        };

    public static void WriteDetail(NetworkDetail network, OutputTarget page)
    {
        BuildFields(network).Write(page);
        WriteHosts(network.Hosts ?? [], page);
        WriteBlocks(network.Blocks, page);
        if (network.Endpoints.Count == 0)
            return;
        page.Out.WriteLine();
        EndpointFormatter.List().Render(network.Endpoints, page);
    }

    /// <summary>Returns the mode to show. The API reports l3 or l3s for a NAT network.</summary>
    public static string GetMode(NetworkSummary network) => network.Nat ? "nat" : network.Mode;

    private static string FormatMode(JsonElement row) => GetMode(Session.Read(row, c => c.NetworkSummary));

    private static string FormatMode(NetworkDetail n) =>
        CniConventions.IsNat(n.Options.GetValueOrDefault("nat")) ? "nat" : $"{n.Mode} {n.Flag}".TrimEnd();

    private static Fields BuildFields(NetworkDetail n) =>
        new Fields()
            .Add("Name", n.Name)
            .Add("ID", n.Id)
            .Add("Created", n.Created)
            .Add("State", n.Reason.Length == 0 ? n.State : $"{n.State}: {n.Reason}")
            .Add("Mode", FormatMode(n))
            .Add("Parent", $"{n.Parent.Link} ({n.Parent.Kind}{(n.Parent.Created ? ", created by ipvland" : "")})")
            .Add("Internal", n.Internal ? "yes" : "no")
            .Add("MTU", n.Mtu is { } mtu ? $"{mtu}" : null)
            .Add("Subnets", n.Subnets.Select(FormatSubnet))
            .Add("Reserved", n.Subnets.SelectMany(s => s.AuxAddresses).Select(a => $"{a.Key}={a.Value}"))
            .Add("Options", n.Options)
            .Add("Labels", n.Labels)
            .Add("Warnings", n.Warnings ?? []);

    private static string FormatSubnet(SubnetDetail s) =>
        string.Concat(
            s.Subnet,
            s.Gateway is null ? "" : $" gateway {s.Gateway}",
            s.IpRange is null ? "" : $" range {s.IpRange}",
            s.Default ? " (default pool)" : ""
        );

    private static void WriteHosts(IReadOnlyList<NetworkHostDetail> hosts, OutputTarget page)
    {
        if (hosts.Count < 2)
            return;
        var table = new Table("HOST", "PARENT", "ENDPOINTS", "STATE");
        foreach (var h in hosts)
        {
            table.Add(
                h.Host,
                h.Parent.Length == 0 ? "-" : h.Parent,
                h.Endpoints is { } count ? $"{count}" : "-",
                h.Reason.Length == 0 ? h.State : $"{h.State}: {h.Reason}"
            );
        }

        page.Out.WriteLine();
        table.Write(page);
    }

    private static void WriteBlocks(IReadOnlyList<BlockDetail> blocks, OutputTarget page)
    {
        if (blocks.Count == 0)
            return;
        var table = new Table("BLOCK", "HOST", "EPOCH", "USED");
        foreach (var b in blocks)
            table.Add(b.Block, b.Host, $"{b.Epoch}", b.Used is { } used ? $"{used}" : "-");
        page.Out.WriteLine();
        table.Write(page);
    }
}
