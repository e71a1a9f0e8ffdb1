namespace MailCluster.Shared.Scim;

/// <summary>A refusal in the terms of RFC 7644 §3.12.</summary>
/// <param name="Type">The "scimType", or null.</param>
internal sealed record ScimError(int Status, string? Type, string Detail)
{
    public static ScimError Syntax(string detail) => new(400, "invalidSyntax", detail);

    public static ScimError Value(string detail) => new(400, "invalidValue", detail);
}
