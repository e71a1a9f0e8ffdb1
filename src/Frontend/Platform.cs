using System.Runtime.Versioning;

// The program depends on Unix file modes and signals.
[assembly: SupportedOSPlatform("linux")]
[assembly: SupportedOSPlatform("macos")]
