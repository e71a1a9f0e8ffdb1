using System.Runtime.Versioning;

// The tests rely on Unix file modes and signals.
[assembly: SupportedOSPlatform("linux")]
[assembly: SupportedOSPlatform("macos")]
