using System.Runtime.Versioning;
using IpvlanActors.Cni;
using IpvlanActors.Cni.Netavark;
using Microsoft.Win32.SafeHandles;

[assembly: SupportedOSPlatform("linux")]

// Avoid the Console streams, which start a signal-handling thread and probe for a terminal.
using var input = new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0);
using var pipe = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);

// If stdout is a file, avoid FileStream: it leaves the shared offset unchanged, so the next writer would overwrite our
// output.
using var output = pipe.CanSeek ? Console.OpenStandardOutput() : pipe;
using var warnings = new FileStream(new SafeFileHandle(2, ownsHandle: false), FileAccess.Write, bufferSize: 0);
var environment = new CniEnvironment(input, output, Environment.GetEnvironmentVariable) { Warnings = warnings };

// CNI passes the command in the environment, while netavark passes it as an argument.
return args.Length == 0 ? Plugin.Run(environment) : NetavarkPlugin.Run(environment, args);
