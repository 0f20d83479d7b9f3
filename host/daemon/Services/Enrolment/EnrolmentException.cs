namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Aborts an enrolment step with reasons that are returned to the caller.</summary>
internal sealed class EnrolmentException(Refused refused)
    : Exception(string.Join(' ', refused.Reasons.Select(r => r.Text)))
{
    public EnrolmentException(string code, string text)
        : this(new Refused(new Refusal(code, text))) { }

    public Refused Refused => refused;

    public string Code => refused.Reasons[0].Code;
}
