using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

/// <summary>Names the owner of scripts in a request. If both names are null, the owner is the host.</summary>
internal sealed record SieveScope(string? User = null, string? Tenant = null)
{
    public static readonly SieveScope Host = new();

    public override string ToString() => User ?? (Tenant is null ? "the host" : $"the tenant {Tenant}");
}

internal sealed record SieveScriptView(
    string Name, bool Active, [property: Description("In bytes")] long Size, DateTimeOffset Modified);

internal sealed record SieveTextView(
    string Name, bool Active, [property: Description("The script exactly as it was stored")] string Content,
    DateTimeOffset Modified);

internal sealed record NewSieveScript(
    [property: Description("At most 1 MiB of UTF-8")] string Content,
    [property: Description("Also makes it the active script")] bool Activate = false);

internal sealed record SieveTestRequest(
    [property: Description("The message with its header, in Base64; at most 16 MiB")] byte[] Message,
    [property: Description("The name of a stored script to run. Default: the active scripts")] string? Script = null,
    [property: Description("The text of a script to run instead of a stored one")] string? Content = null,
    [property: Description("The envelope sender. Default: Return-Path or From of the message")] string? From = null,
    [property: Description("The envelope recipient. Default: the user, or To of the message")] string? To = null);

internal sealed record SieveActionView(
    [property: Description(
        "keep, fileinto, redirect, discard, reject, ereject, vacation or notify")] string Action,
    [property: Description("The folder, the addresses or the reason")] string Target,
    [property: Description("Flags, header edits, or why the action would not be carried out")] string Note);

internal sealed record SieveTestView(
    [property: Description("The scripts that were run, in order")] IReadOnlyList<string> Scripts,
    IReadOnlyList<SieveActionView> Actions,
    [property: Description("The error that ended the run, with its script and line, or null")] string? Error);

/// <summary>An entry in the list of an exported directory of scripts.</summary>
internal sealed record ExportedScript(string Name, string File, bool Active);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<SieveScriptView>))]
[JsonSerializable(typeof(SieveTextView))]
[JsonSerializable(typeof(NewSieveScript))]
[JsonSerializable(typeof(SieveTestRequest))]
[JsonSerializable(typeof(SieveTestView))]
[JsonSerializable(typeof(ExportedScript[]))]
[JsonSerializable(typeof(FilterRule))]
internal sealed partial class SieveJson : JsonSerializerContext;
