using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.DnsRecords;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(DomainRecordsView))]
[JsonSerializable(typeof(SigningKeysView))]
[JsonSerializable(typeof(Page<MxStateView>))]
internal sealed partial class DomainRecordJson : JsonSerializerContext;
