using System.Runtime.Versioning;

// The benchmarks use Unix file modes and signals.
[assembly: SupportedOSPlatform("linux")]
[assembly: SupportedOSPlatform("macos")]
