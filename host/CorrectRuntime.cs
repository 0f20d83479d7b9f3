using System;
using System.IO;
using System.Linq;
using System.Text;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>
/// An MSBuild task that patches one comparison in a copy of the NativeAOT runtime library. See Directory.Build.targets.
/// </summary>
/// <remarks>
/// The GC unwinds each suspended thread to update the references in its frames, so it must know whether the current
/// frame has been popped. A self-recursive tail call, as in ImmutableSortedDictionary's lookup, pops its frame and
/// jumps to the method's first instruction. UnixNativeCodeManager::TrailingEpilogueInstructionsCount is documented to
/// treat a jump out of the method or to its start as an epilogue, but tests "target &lt; start" instead of "&lt;=". The
/// runtime then assumes that the frame still exists, overwrites the wrong stack slot and leaves the callers' references
/// stale. This causes null references, wrong values or crashes much later, in unrelated code.
/// </remarks>
public class CorrectRuntime : Task
{
    // The faulty x64 code, which tests whether a jump target (r14) is inside the method: cmp r14, [rbx] (method
    // start); jb; cmp r14, [rbp-60h] (method end); mov eax, r15d; jb; jmp
    private const string Faulty = "4C-3B-33-72-3A-4C-3B-75-A0-44-89-F8-72-15-EB-15";

    // The corrected machine code: the first jump is jbe (76) instead of jb (72).
    private const string Right = "4C-3B-33-76-3A-4C-3B-75-A0-44-89-F8-72-15-EB-15";

    // Latin-1 maps each byte to one character, which allows string search and replace on binary data.
    private static readonly Encoding Bytes = Encoding.GetEncoding("iso-8859-1");

    /// <summary>The path of the original library in the package.</summary>
    [Required]
    public string Library { get; set; } = "";

    /// <summary>The package name and version, for error messages.</summary>
    [Required]
    public string Package { get; set; } = "";

    /// <summary>Where to put the corrected copy.</summary>
    [Required]
    public string Copy { get; set; } = "";

    /// <summary>The library to link: the patched copy, or the original if it does not have the bug.</summary>
    [Output]
    public string Sound { get; set; } = "";

    public override bool Execute()
    {
        var library = Bytes.GetString(File.ReadAllBytes(Library));
        var (faulty, right) = (Count(library, Faulty), Count(library, Right));
        switch (faulty, right)
        {
            case (1, 0):
                Write(Bytes.GetBytes(library.Replace(Parse(Faulty), Parse(Right))));
                Sound = Copy;
                return true;
            case (0, 1):
                Sound = Library;
                return true;
            default:
                Log.LogError(Explain(faulty, right));
                return false;
        }
    }

    private string Explain(int faulty, int right) =>
        $"Failed to patch the NativeAOT runtime in {Package}. The unpatched runtime may corrupt memory. "
        + $"{Library} must contain exactly one match of either the faulty comparison {Faulty} (found {faulty} times) "
        + $"or the fixed one {Right} (found {right} times). Check TrailingEpilogueInstructionsCount in "
        + "src/coreclr/nativeaot/Runtime/unix/UnixNativeCodeManager.cpp in that version of dotnet/runtime: "
        + "\"branchTarget < start\" is the bug, and \"<=\" is the fix. Update the matching byte sequence in "
        + "host/CorrectRuntime.cs, then run './tests/run native'. Alternatively, pin the previous SDK in global.json.";

    /// <summary>Writes the copy only if it differs, because a newer timestamp forces a relink.</summary>
    private void Write(byte[] bytes)
    {
        if (File.Exists(Copy) && File.ReadAllBytes(Copy).SequenceEqual(bytes))
            return;
        Directory.CreateDirectory(Path.GetDirectoryName(Copy));
        File.WriteAllBytes(Copy, bytes);
    }

    private static int Count(string library, string bytes) =>
        library.Split(new[] { Parse(bytes) }, StringSplitOptions.None).Length - 1;

    private static string Parse(string bytes) =>
        string.Concat(bytes.Split('-').Select(b => (char)Convert.ToByte(b, 16)));
}
