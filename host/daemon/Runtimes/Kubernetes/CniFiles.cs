using System.Text;
using IpvlanActors.Daemon.Cli;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Installs the CNI configuration, which makes the container runtime report the network as ready.</summary>
/// <param name="source">The directory of the ConfigMap ipvland-networks.</param>
/// <param name="target">The container runtime's directory.</param>
internal sealed class CniFiles(string source, string target, ILoggingAdapter log)
{
    private const string DefaultName = "10-ipvland.conflist";

    /// <summary>
    /// A runtime with CNI 1.1 selects it from cniVersions. Older ones ignore that key. Bandwidth limits are optional,
    /// so that a pod that requests one also starts where it cannot be applied.
    /// </summary>
    private const string DefaultText = $$"""
        {
          "cniVersion": "1.0.0",
          "cniVersions": ["1.0.0", "1.1.0"],
          "name": "{{PodNetwork.Name}}",
          "plugins": [{
            "type": "ipvland",
            "network": "{{PodNetwork.Name}}",
            "capabilities": { "portMappings": true, "bandwidth": true },
            "bandwidthOptional": true
          }]
        }

        """;

    /// <summary>Whether the operator provides configurations, which replace the default one.</summary>
    public bool HasCustom => Custom.Any();

    /// <summary>Whether the container runtime has a configuration, from any plugin.</summary>
    public bool HasInstalled => Directory.Exists(target) && InstallCommand.ListNetworkConfigs(target).Any();

    private IEnumerable<string> Custom => Directory.Exists(source) ? InstallCommand.ListNetworkConfigs(source) : [];

    /// <summary>Installs the operator's configurations, or else the default one.</summary>
    /// <exception cref="Config.ConfigException">A configuration is invalid.</exception>
    public void Install()
    {
        var custom = HasCustom ? InstallCommand.FindNetworkConfigs(source) : [];
        foreach (var file in custom)
            Write(Path.GetFileName(file), File.ReadAllBytes(file));
        if (custom.Count == 0)
            Write(DefaultName, Encoding.UTF8.GetBytes(DefaultText));
        else if (custom.TrueForAll(file => Path.GetFileName(file) != DefaultName))
            RemoveDefault();
    }

    public void RemoveDefault() => Remove(DefaultName);

    public void RemoveAll()
    {
        foreach (var file in Custom.Append(DefaultName))
            Remove(Path.GetFileName(file));
    }

    private void Write(string name, byte[] content)
    {
        if (InstallCommand.Replace(Path.Combine(target, name), content, InstallCommand.ConfigMode))
            log.Info("installed the CNI configuration {Name}", name);
    }

    private void Remove(string name)
    {
        if (!File.Exists(Path.Combine(target, name)))
            return;
        File.Delete(Path.Combine(target, name));
        log.Info("removed the CNI configuration {Name}", name);
    }
}
