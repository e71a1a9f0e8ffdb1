using PuppeteerSharp;

namespace MailCluster.Integration.Support;

/// <summary>Drives Roundcube in a browser tab with mouse and keyboard.</summary>
internal sealed class Roundcube(IPage page)
{
    private const string Subjects = "#messagelist tr.message span.subject a";
    private const string Pane = "document.querySelector('#messagecontframe').contentDocument";

    private static readonly WaitForFunctionOptions Polling = new() { PollingInterval = 50 };

    /// <summary>Logs in and waits for the INBOX message list.</summary>
    public static async Task<Roundcube> LogInAsync(IBrowser browser, Uri address, int user)
    {
        IPage page = (await browser.PagesAsync())[0];
        page.DefaultTimeout = 60_000;
        await page.GoToAsync(address.ToString());
        Roundcube roundcube = new(page);
        await roundcube.WaitUntilIdleAsync();
        await roundcube.FillAsync("#rcmloginuser", Node.User(user));
        await roundcube.FillAsync("#rcmloginpwd", Node.Password(user));
        await roundcube.LoadAsync(() => page.ClickAsync("#rcmloginsubmit"));
        return roundcube;
    }

    /// <summary>Starts over with the login form, whether or not the password is still right.</summary>
    public static async Task TryLogInAsync(IBrowser browser, Uri address, int user)
    {
        IPage page = (await browser.PagesAsync())[0];
        await page.DeleteCookieAsync(await page.GetCookiesAsync());
        await LogInAsync(browser, address, user);
    }

    /// <summary>Returns the messages that the page shows afterwards.</summary>
    public async Task<string> ChangePasswordAsync(string current, string password)
    {
        await page.GoToAsync(new Uri(new Uri(page.Url), "?_task=settings&_action=plugin.password").ToString());
        await WaitUntilIdleAsync();
        await FillAsync("#curpasswd", current);
        await FillAsync("#newpasswd", password);
        await FillAsync("#confpasswd", password);
        await LoadAsync(() => page.ClickAsync(".formbuttons button"));
        return await page.EvaluateExpressionAsync<string>("document.querySelector('#messagestack').textContent");
    }

    /// <summary>Clicks on a folder and returns the subjects in its list, newest first.</summary>
    public async Task<string[]> ListAsync(string folder)
    {
        await page.ClickAsync($"#mailboxlist a[rel='{folder}']");
        return await ListedAsync();
    }

    /// <summary>Searches the headers and bodies in the current folder and returns the matching subjects.</summary>
    public async Task<string[]> SearchAsync(string words)
    {
        await FillAsync("#mailsearchform", words);
        await page.Keyboard.PressAsync("Enter");
        return await ListedAsync();
    }

    /// <summary>
    /// Clicks on a message while none is open. Returns the reading pane's text, or "" after an error.
    /// </summary>
    public async Task<string> ReadAsync(string subject)
    {
        await page.WaitForFunctionAsync($"() => !{Pane}.URL.includes('_uid=')", Polling);
        await (await FindAsync(Subjects, subject)).ClickAsync();
        await page.WaitForFunctionAsync(
            $"() => {Pane}.URL.includes('_uid=') && {Pane}.readyState == 'complete'", Polling);
        return await page.EvaluateExpressionAsync<string>($"{Pane}.querySelector('#messagebody')?.innerText ?? ''");
    }

    public async Task ReloadAsync()
    {
        await page.ReloadAsync();
        await WaitUntilIdleAsync();
    }

    /// <summary>Moves the open message using the menu.</summary>
    public async Task MoveAsync(string folder)
    {
        await WaitUntilIdleAsync();
        await page.ClickAsync("#messagemenulink");
        await (await FindAsync("#message-menu a.move", "Move to...")).ClickAsync();
        await (await FindAsync("#folder-selector a", folder)).ClickAsync();
        await WaitUntilIdleAsync();
    }

    /// <summary>Sends a message by submission, with a copy in Sent, and returns to the message list.</summary>
    public async Task SendAsync(string to, string subject, string text)
    {
        await LoadAsync(() => page.ClickAsync("#taskmenu a.compose"));
        await FillAsync("#compose_to .recipient-input input", to);
        await FillAsync("#compose-subject", subject);
        await FillAsync("#composebody", text);
        await LoadAsync(() => page.ClickAsync(".formbuttons button.send"));
    }

    /// <summary>Adds a filter that moves messages with this subject, and returns the names of all filters.</summary>
    public async Task<string[]> AddFilterAsync(string name, string subject, string folder)
    {
        const string Form = "document.querySelector('#filter-box').contentWindow";
        await page.GoToAsync(new Uri(new Uri(page.Url), "?_task=settings&_action=plugin.managesieve").ToString());
        await WaitUntilIdleAsync();
        await page.ClickAsync("#layout-content .toolbar a.create");
        await page.WaitForFunctionAsync(
            $"() => {Form}.rcmail?.loaded && {Form}.document.querySelector('#_name')", Polling);
        await page.EvaluateFunctionAsync(
            $$"""
            (name, subject, folder) => {
                const field = selector => {{Form}}.document.querySelector(selector);
                field('#_name').value = name;
                field('input[name^="_rule_target"]').value = subject;
                field('select[name^="_action_mailbox"]').value = folder;
                field('.formbuttons button').click();
            }
            """, name, subject, folder);
        await FindAsync("#filterslist td", name);

        // The list of a new page shows what the server has stored.
        await ReloadAsync();
        return await page.EvaluateExpressionAsync<string[]>(
            "[...document.querySelectorAll('#filterslist td')].map(cell => cell.innerText.trim())");
    }

    /// <summary>Lets a user read a folder, with the acl plug-in. Returns the grantees that it then lists.</summary>
    public async Task<string[]> ShareAsync(string folder, string user)
    {
        await page.GoToAsync(
            new Uri(new Uri(page.Url), $"?_task=settings&_action=edit-folder&_mbox={folder}").ToString());
        await WaitUntilIdleAsync();
        await page.EvaluateExpressionAsync("rcmail.command('acl-create')");
        await FillAsync("#acluser", user);
        await page.EvaluateExpressionAsync("rcmail.command('acl-save')");
        await WaitUntilIdleAsync();

        // The list of a new page shows what the server has stored.
        await ReloadAsync();
        return await page.EvaluateExpressionAsync<string[]>(
            "[...document.querySelectorAll('#acltable tbody td.user')].map(cell => cell.textContent.trim())");
    }

    private async Task<string[]> ListedAsync()
    {
        await WaitUntilIdleAsync();
        return await page.EvaluateFunctionAsync<string[]>(
            "all => [...document.querySelectorAll(all)].map(link => link.innerText)", Subjects);
    }

    /// <summary>Pastes the text, because typing it takes seconds on a slow machine.</summary>
    private async Task FillAsync(string field, string text)
    {
        await page.FocusAsync(field);
        await page.Keyboard.SendCharacterAsync(text);
    }

    /// <summary>Waits for an element with this text that a click would hit.</summary>
    private async Task<IElementHandle> FindAsync(string selector, string text) =>
        (IElementHandle)await page.WaitForFunctionAsync(
            """
            (all, text) => [...document.querySelectorAll(all)].find(each => {
                const box = each.getBoundingClientRect();
                return each.innerText.trim() == text
                    && each.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2));
            })
            """, selector, text);

    /// <summary>Runs an action that navigates to another page, and waits for that page.</summary>
    private async Task LoadAsync(Func<Task> action)
    {
        await Task.WhenAll(page.WaitForNavigationAsync(), action());
        await WaitUntilIdleAsync();
    }

    /// <summary>Waits until the page's script has started and all its requests have completed.</summary>
    private Task<IJSHandle> WaitUntilIdleAsync() => page.WaitForFunctionAsync(
        "() => window.rcmail?.loaded && !rcmail.busy && jQuery.active == 0", Polling);
}
