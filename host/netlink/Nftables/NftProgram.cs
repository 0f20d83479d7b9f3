namespace IpvlanActors.Netlink.Nftables;

/// <summary>Runs nft(8) in the calling thread's network namespace.</summary>
public static class NftProgram
{
    /// <param name="operation">The description of the command in error messages.</param>
    /// <returns>The program's output, or a fault.</returns>
    public static (string Output, KernelFault? Fault) Run(string operation, string[] arguments, string input = "")
    {
        if (SystemProgram.Find("nft") is not { } program)
            return ("", Unsupported($"{operation}: the nft program was not found", "Install the nftables package."));
        var (output, fault) = SystemProgram.Run(program, operation, arguments, input);
        return (output, fault is { Errno: 0 } ? Explain(fault) : fault);
    }

    /// <summary>The kernel reports a missing expression or chain type as ENOENT.</summary>
    private static KernelFault Explain(KernelFault fault) =>
        fault.Text.Contains("not supported", StringComparison.OrdinalIgnoreCase)
        || fault.Text.Contains("No such file or directory", StringComparison.Ordinal)
            ? Unsupported(
                fault.Text,
                "Use a kernel with the modules nf_tables, nft_chain_nat, nft_nat, nft_masq, nft_ct and nft_fib_inet."
            )
            : fault;

    private static KernelFault Unsupported(string text, string fix) =>
        new(FaultClass.Unsupported, Errno.EOPNOTSUPP, $"{text}. nat=on requires nftables") { SuggestedFix = fix };
}
