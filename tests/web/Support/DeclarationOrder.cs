using Xunit.Abstractions;
using Xunit.Sdk;

namespace IpvlanActors.Tests.Web.Support;

/// <summary>Runs a class's tests in the order of its source file.</summary>
public sealed class DeclarationOrder : ITestCaseOrderer
{
    public IEnumerable<TTestCase> OrderTestCases<TTestCase>(IEnumerable<TTestCase> testCases)
        where TTestCase : ITestCase =>
        testCases.OrderBy(test => test.TestMethod.Method.ToRuntimeMethod().MetadataToken);
}
