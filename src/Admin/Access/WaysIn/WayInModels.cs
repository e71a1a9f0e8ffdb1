using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.WaysIn;

internal sealed record WayInView(
    [property: Description(
        "recovery, second-factor, app-password, sso, forwarding, script, share, published, identity, administrator, "
        + "webmail, token or invitation")]
    string Kind,
    string Title,
    IReadOnlyList<string> Names,
    [property: Description("Whether endOtherAccess ends it")] bool CanEnd)
{
    public const string WebmailKind = "webmail";

    public const string EndDescription =
        "Also ends the other ways into the account, such as its recovery address, for a new person";

    public override string ToString() => Names.Count == 0 ? Title : $"{Title}: {NameList.Write(Names)}";
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<WayInView>))]
internal sealed partial class WayInJson : JsonSerializerContext;
