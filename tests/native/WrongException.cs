namespace IpvlanActors.Tests.Native;

/// <summary>A failed test assertion.</summary>
internal sealed class WrongException(string message) : Exception(message);
