namespace MailCluster.Web.Hosting;

/// <summary>How far a browser has come in logging in.</summary>
internal enum LoginStage
{
    Anonymous,

    /// <summary>The password was right, and a second factor may still be missing.</summary>
    Password,
    Complete,
}

/// <summary>Opens a page to browsers that have not completed the login.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class OpenFromAttribute(LoginStage stage) : Attribute
{
    public LoginStage Stage => stage;
}

/// <summary>
/// Marks a method of a page that receives a form. It has no parameters and returns a Task of PageResult.
/// </summary>
/// <param name="action">The Action of the Form or Confirm component.</param>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PostAttribute(string action) : Attribute
{
    public string Action => action;

    /// <summary>Allows a request of <see cref="FormReader.FileBytesMax"/>.</summary>
    public bool HasFile { get; set; }
}
