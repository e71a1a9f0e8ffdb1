namespace MailCluster.Storage.Declarations;

/// <summary>A place in which a feature names an address or a domain.</summary>
internal abstract class AddressReference;
