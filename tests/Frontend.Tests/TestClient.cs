using System.Collections.Concurrent;
using System.Net;
using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// The address from which the mail clients of the running test connect. A node counts connections, messages and failed
/// logins by client address, so the tests that share a node must not share an address.
/// </summary>
internal static class TestClient
{
    private const int HostsPerNetwork = 250;

    private static readonly ConcurrentDictionary<string, int> NumbersByTest = new();
    private static int s_lastNumber;

    /// <summary>An address in 127.64.0.0/16, all of which Linux treats as loopback.</summary>
    public static IPAddress Address
    {
        get
        {
            var test = TestContext.Current.Test?.UniqueID ?? "a fixture";
            var number = NumbersByTest.GetOrAdd(test, static _ => Interlocked.Increment(ref s_lastNumber));
            var (network, host) = Math.DivRem(number, HostsPerNetwork);
            return new([127, 64, checked((byte)network), (byte)(host + 1)]);
        }
    }

    public static IPEndPoint EndPoint => new(Address, 0);
}
