using System.ComponentModel;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Filters.Sieve;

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
    [property: Description("Also makes it the active script")] bool Activate = false,
    [property: Description("The script in Base64, for a file that is not UTF-8. The content is then ignored")]
    byte[]? Bytes = null,
    [property: Description("Stores the script even if it has an error. It cannot be activated until it is corrected")]
    bool Unchecked = false)
{
    public static NewSieveScript Of(byte[] file) =>
        Utf8.IsValid(file) ? new(Encoding.UTF8.GetString(file)) : new("", Bytes: file);

    /// <summary>Bytes that are not UTF-8 are read as Windows-1252, so that a comment stays legible.</summary>
    public static string TextOf(byte[] file) =>
        Utf8.IsValid(file) ? Encoding.UTF8.GetString(file) : MailText.Decode(file, null);
}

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
