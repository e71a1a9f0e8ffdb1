<?php
// Roundcube's settings for MailCluster (docs/webmail.md). Compose and the chart mount this one file, so it also holds
// the code for logins. Elsewhere, include it at the end of config.inc.php. It reads MAILCLUSTER_* variables.

// Roundcube's installer reads the configuration twice.
if (!class_exists('MailClusterNode', false)) :

/** Calls the node's routes for webmail. */
final class MailClusterNode
{
    private const HOST_CACHE_SECONDS = 60;

    private string $origin;
    private bool $verifies;

    public function __construct(string $origin, bool $verifies)
    {
        $this->origin = $origin;
        $this->verifies = $verifies;
    }

    /** Returns the status, the body and the type of the answer. The status is 0 if there is none. */
    public function request(string $path, ?array $form = null): array
    {
        try {
            $client = rcube::get_instance()->get_http_client();
            $response = $client->request($form ? 'POST' : 'GET', $this->origin . $path, [
                'verify' => $this->verifies,
                'proxy' => '',
                'connect_timeout' => 5,
                // The node delays a login after earlier failures.
                'timeout' => isset($form['user']) ? 60 : 10,
                'http_errors' => false,
                'allow_redirects' => false,
                'headers' => [
                    'X-Forwarded-For' => rcube_utils::remote_addr(),
                    'Accept-Language' => preg_replace('/[^ -~]/', '', $_SERVER['HTTP_ACCEPT_LANGUAGE'] ?? ''),
                ],
            ] + ($form ? ['form_params' => $form] : []));
            $type = $response->getHeaderLine('Content-Type');
            return [$response->getStatusCode(), (string) $response->getBody(), $type];
        } catch (Exception $failure) {
            rcube::raise_error("MailCluster's web listener did not answer: {$failure->getMessage()}", true);
            return [0, '', ''];
        }
    }

    /** Returns the status, and the answer's JSON or else its text. */
    public function call(string $route, ?array $form = null): array
    {
        [$status, $body, $type] = $this->request("/console/api/webmail/$route", $form);
        return [$status, strpos($type, 'json') ? json_decode($body, true) : $body];
    }

    /** Returns the provider's settings, or an empty array if the node has never sent them. */
    public function host(): array
    {
        $cached = $_SESSION['mailcluster_host'] ?? ['until' => 0, 'host' => []];
        if ($cached['until'] < time()) {
            [$status, $host] = $this->call('host');
            $cached['host'] = $status === 200 && is_array($host) ? $host : $cached['host'];
            $cached['until'] = time() + ($status === 200 ? self::HOST_CACHE_SECONDS : 5);
            $_SESSION['mailcluster_host'] = $cached;
        }
        return $cached['host'];
    }
}

/**
 * Ties the rows of Roundcube's table "users" to the node's ids. The ids are kept in the table "filestore", so they are
 * deleted with their row. Roundcube finds a row by name and host, so the right row gets both before each login.
 */
final class MailClusterRows
{
    private const CONTEXT = 'mailcluster';
    private const ASIDE = 'set-aside.invalid/';
    private const ERASE_STATE = 'mailcluster-erase';
    private const ERASE_BATCH = 100;
    private const ERASE_PAUSE_SECONDS = 60;

    private rcube_db $db;
    private string $users;
    private string $ids;

    public function __construct()
    {
        $this->db = rcube::get_instance()->get_dbh();
        $this->users = $this->db->table_name('users', true);
        $this->ids = $this->db->table_name('filestore', true);
    }

    public static function isSetAside(array $row): bool
    {
        return strpos($row['mail_host'] ?? '', self::ASIDE) === 0;
    }

    /** Returns whether this name would open a row, and the node has ever identified a user for this database. */
    public function needsNode(string $name, string $host): bool
    {
        return $this->rows("SELECT 1 FROM $this->users WHERE username = ? AND mail_host = ?", $name, $host)
            && $this->rows("SELECT 1 FROM $this->ids WHERE context LIKE ? LIMIT 1", self::CONTEXT . '%');
    }

    /**
     * Gives the name to the user's row, and sets another person's row of that name aside.
     *
     * @param array[] $periods The names under which the user may have a row without an owner, with their times.
     * @return ?string The name that the row had until now, or null if the user has no row.
     */
    public function claim(array $user, string $name, string $host, array $periods): ?string
    {
        $own = $this->findOwn($user, $name, $host) ?? $this->findUnowned($periods, $host);
        $holders = $this->rows(
            "SELECT user_id FROM $this->users WHERE username = ? AND mail_host = ? AND user_id <> ?",
            $name, $host, $own ?? 0);
        foreach (array_column($holders, 'user_id') as $other) {
            $this->run("UPDATE $this->users SET mail_host = ? WHERE user_id = ?", self::ASIDE . "$other/$host", $other);
        }
        if ($own === null) {
            return null;
        }

        $former = $this->rows("SELECT username FROM $this->users WHERE user_id = ?", $own)[0]['username'];
        $this->run("UPDATE $this->users SET username = ?, mail_host = ? WHERE user_id = ?", $name, $host, $own);
        return $former;
    }

    public function setOwner(int $row, array $user): void
    {
        $context = self::contextOf($user);
        $stored = $this->rows("SELECT 1 FROM $this->ids WHERE user_id = ? AND context = ?", $row, $context);
        $this->run(
            $stored ? "UPDATE $this->ids SET filename = ?, data = ?, mtime = ? WHERE user_id = ? AND context = ?"
                : "INSERT INTO $this->ids (filename, data, mtime, user_id, context) VALUES (?, ?, ?, ?, ?)",
            $user['person'], $user['account'], time(), $row, $context);
    }

    /** Asks the node about the next rows, at most once a minute, and deletes those whose erasure it confirms. */
    public function eraseBatch(MailClusterNode $node): void
    {
        $system = $this->db->table_name('system', true);
        $state = $this->rows("SELECT `value` FROM $system WHERE `name` = ?", self::ERASE_STATE)[0]['value'] ?? '0 0';
        [$due, $after] = array_map('intval', explode(' ', $state));
        if ($due > time()) {
            return;
        }

        $batch = $this->rows(
            "SELECT user_id, filename, data FROM $this->ids WHERE user_id > ? AND context LIKE ?"
            . ' ORDER BY user_id LIMIT ' . self::ERASE_BATCH,
            $after, self::CONTEXT . '%');
        $next = count($batch) < self::ERASE_BATCH ? 0 : end($batch)['user_id'];
        $this->db->insert_or_update(
            $system, ['name' => self::ERASE_STATE], ['value'], [(time() + self::ERASE_PAUSE_SECONDS) . " $next"]);
        $names = array_map(static fn ($row) => "$row[filename]/$row[data]", $batch);
        [$status, $erased] = $names ? $node->call('erased', ['users' => implode(' ', $names)]) : [0, null];
        foreach ($status === 200 && is_array($erased) ? array_intersect($names, $erased) : [] as $index => $_) {
            $this->delete(new rcube_user($batch[$index]['user_id']));
        }
    }

    /** A person has a separate row for each other mailbox that a login name opens. */
    private static function contextOf(array $user): string
    {
        $mailbox = $user['mailbox'] ?? null;
        return self::CONTEXT . ($mailbox === null ? '' : '-' . substr(sha1(mb_strtolower($mailbox)), 0, 16));
    }

    /** The first query uses an index, and is enough unless the user is new, renamed or restored. */
    private function findOwn(array $user, string $name, string $host): ?int
    {
        $select = "SELECT u.user_id FROM $this->users u JOIN $this->ids f ON f.user_id = u.user_id"
            . ' WHERE f.context = ? AND (f.filename = ? OR f.data = ?)';
        $ids = [self::contextOf($user), $user['person'], $user['account']];
        $found = $this->rows("$select AND u.username = ? AND u.mail_host = ?", ...$ids, ...[$name, $host])
            ?: $this->rows("$select ORDER BY u.last_login DESC", ...$ids);
        return $found ? (int) $found[0]['user_id'] : null;
    }

    /** A row without an owner is the user's if it was last used while the user had its name. */
    private function findUnowned(array $periods, string $host): ?int
    {
        $lastUse = 'COALESCE(u.last_login, u.created)';
        foreach ($periods as ['address' => $name, 'from' => $from, 'until' => $until]) {
            $found = $this->rows(
                "SELECT u.user_id FROM $this->users u WHERE u.username = ? AND (u.mail_host = ? OR u.mail_host LIKE ?)"
                . ($from === null ? '' : " AND $lastUse >= " . $this->db->now($from - time()))
                . ($until === null ? '' : " AND $lastUse <= " . $this->db->now($until - time()))
                . " AND NOT EXISTS (SELECT 1 FROM $this->ids f WHERE f.user_id = u.user_id AND f.context LIKE ?)"
                . ' ORDER BY u.user_id',
                $name, $host, self::ASIDE . "%/$host", self::CONTEXT . '%');
            if ($found) {
                return (int) $found[0]['user_id'];
            }
        }
        return null;
    }

    /** Runs the hooks of Roundcube's deluser.sh, so that plugins delete their data too. */
    private function delete(rcube_user $row): void
    {
        $plugins = rcube::get_instance()->plugins;
        $event = ['user' => $row, 'username' => $row->data['username'], 'host' => $row->data['mail_host']];
        if ($plugins->exec_hook('user_delete_prepare', $event)['abort']
            || $plugins->exec_hook('user_delete', $event)['abort']) {
            return;
        }
        $this->run("DELETE FROM $this->users WHERE user_id = ?", $row->ID);
        $plugins->exec_hook('user_delete_commit', $event);
        rcube::write_log('mailcluster', "Deleted the data of the erased user $event[username] (row $row->ID).");
    }

    private function rows(string $sql, ...$values): array
    {
        return $this->run($sql, ...$values)->fetchAll(PDO::FETCH_ASSOC);
    }

    /** A login must not go on after a failure, because it could open another person's row. */
    private function run(string $sql, ...$values): PDOStatement
    {
        $result = $this->db->query($sql, $values);
        if ($this->db->is_error($result) || !$result) {
            throw new RuntimeException("Roundcube's database has refused a statement of MailCluster's settings.");
        }
        return $result;
    }
}

/** Copies a user's name, addresses and language. Only changes on the node replace what the user has set here. */
final class MailClusterProfile
{
    /** @param ?string $formerName The name that the row had before this login, or null if the row is new. */
    public static function apply(array $user, ?string $formerName): void
    {
        $rcmail = rcmail::get_instance();
        $before = $rcmail->user->get_prefs()['mailcluster_profile']
            ?? ['names' => self::firstNames($user, $formerName ?? $rcmail->user->get_username()), 'language' => null];
        $now = ['names' => self::namesOf($user), 'language' => $user['language'] ?? null];
        if ($rcmail->config->get('identities_level') > 1) {
            $now['names'] = array_slice($now['names'], 0, 1);
        }
        self::updateIdentities($rcmail->user, $before['names'], $now['names']);

        $language = $now['language'] !== $before['language'] ? $now['language'] : null;
        $language ??= $formerName === null ? $user['defaultLanguage'] ?? null : null;
        if ($language !== null) {
            // Saving any preference also stores the session's language.
            $rcmail->load_language(strtr($language, '-', '_'));
        }
        $rcmail->user->save_prefs(['mailcluster_profile' => $now]);
    }

    /** The login to another mailbox sends as that mailbox if the person may, and otherwise as the person. */
    private static function namesOf(array $user): array
    {
        $names = [];
        foreach ($user['identities'] as $identity) {
            $names[self::fold($identity['address'])] = mb_substr($identity['name'], 0, 128);
        }
        if (!isset($user['mailbox'])) {
            return $names;
        }
        return array_intersect_key($names, [self::fold($user['mailbox']) => '']) ?: array_slice($names, 0, 1);
    }

    /** Roundcube makes a row's name its first identity. That is wrong for a former address or another mailbox. */
    private static function firstNames(array $user, string $rowName): array
    {
        $former = array_map([self::class, 'fold'], array_column(array_slice($user['periods'], 1), 'address'));
        $isWrong = isset($user['mailbox']) || in_array(self::fold($rowName), $former, true);
        return $isWrong ? [self::fold($rowName) => ''] : [];
    }

    /** Returns the new address for each one that a rename of the user, or of the user's domain, has changed. */
    private static function renamed(array $before, array $now): array
    {
        $former = array_key_first($before);
        $present = array_key_first($now);
        if ($former === null || $present === null || $former === $present) {
            return [];
        }

        $renamed = [$former => $present];
        foreach (array_keys(array_diff_key($before, $now)) as $address) {
            $moved = substr($address, 0, strrpos($address, '@')) . strrchr($present, '@');
            if (strrchr($address, '@') === strrchr($former, '@') && isset($now[$moved])) {
                $renamed[$address] ??= $moved;
            }
        }
        return $renamed;
    }

    private static function fold(string $address): string
    {
        return mb_strtolower(rcube_utils::idn_to_ascii($address));
    }

    /** Both arrays map an address to a name, and begin with the user's own address. */
    private static function updateIdentities(rcube_user $row, array $before, array $now): void
    {
        $stored = [];
        foreach ($row->list_identities() as $identity) {
            $stored[self::fold($identity['email'])] ??= $identity;
        }

        // After a rename, an identity keeps its signature and gets the new address.
        foreach (array_intersect_key(self::renamed($before, $now), $stored) as $former => $present) {
            if (!isset($stored[$present])) {
                $row->update_identity($stored[$former]['identity_id'], ['email' => $present]);
                $stored[$present] = $stored[$former];
                $before[$present] = $before[$former];
                unset($stored[$former], $before[$former]);
            } elseif ($present === array_key_first($now)) {
                $row->set_default($stored[$present]['identity_id']);
                $row->update_identity($stored[$present]['identity_id'], ['standard' => 1]);
            }
        }

        foreach ($now as $address => $name) {
            $identity = $stored[$address] ?? null;
            $hasGivenName = $identity !== null && $identity['name'] === ($before[$address] ?? '');
            if ($identity === null && !isset($before[$address])) {
                $row->insert_identity(['email' => $address, 'name' => $name, 'standard' => 0]);
            } elseif ($hasGivenName && $identity['name'] !== $name) {
                $row->update_identity($identity['identity_id'], ['name' => $name]);
            }
        }

        // Roundcube only marks an identity as deleted, so its signature stays in the database.
        foreach (array_intersect_key($stored, array_diff_key($before, $now)) as $withdrawn) {
            $row->delete_identity($withdrawn['identity_id']);
        }
    }
}

/** Logs users in by a ticket of the console or by Roundcube's own form, and ends their sessions. */
final class MailClusterLogin
{
    private const VERIFIER_COOKIE = 'mailcluster_verifier';
    private const TARGET_COOKIE = 'mailcluster_target';
    private const ZONE_COOKIE = 'mailcluster_zone';

    private MailClusterNode $node;
    private string $console;
    private bool $adoptsAll;

    /** The node's description of the user who logs in with this request. */
    private ?array $user = null;

    /** The name that the user's row had before this login, or null if the row is new. */
    private ?string $formerName = null;
    private bool $showsForm = false;
    private bool $needsConsole = false;

    /** The credentials of the session that this request logs out. */
    private ?array $leaving = null;

    /** @param string $console The console's public address, or '' for the one that the node names. */
    public function __construct(MailClusterNode $node, string $console, bool $adoptsAll)
    {
        $this->node = $node;
        $this->console = $console;
        $this->adoptsAll = $adoptsAll;
    }

    public function consoleUrl(string $page): string
    {
        return rtrim($this->console ?: $this->node->host()['console'], '/') . $page;
    }

    public function startup(array $request): array
    {
        $rcmail = rcmail::get_instance();
        if ($request['task'] === 'logout') {
            $this->leaving = $this->credentials();
            return $request;
        }
        if ($rcmail->user->ID && (self::isOpenedByAnother() || !$this->isSessionValid())) {
            $rcmail->kill_session();
        }

        $hasSession = $this->credentials() !== null;
        if (isset($_GET['_ticket']) && !$hasSession && $this->redeem()) {
            return ['task' => 'login', 'action' => 'login'] + $request;
        }
        if (isset($_GET['_console']) && !$hasSession && $this->node->host()) {
            $verifier = bin2hex(random_bytes(32));
            rcube_utils::setcookie(self::VERIFIER_COOKIE, $verifier);
            self::redirect($this->consoleUrl('/webmail?challenge=' . hash('sha256', $verifier)));
        }
        if ($hasSession) {
            $this->learnTimeZone();
        }
        // Roundcube's own page would compare the current password with that of the session.
        if ($hasSession && $request['action'] === 'plugin.password' && $this->node->host()) {
            self::redirect($this->consoleUrl('/account/password'));
        }
        return $request;
    }

    public function authenticate(array $login): array
    {
        $this->showsForm = true;
        $host = rcube_utils::idn_to_ascii(rcube_utils::parse_host_uri(rcube_utils::parse_host($login['host']))[0]);
        try {
            if ($this->user !== null) {
                rcmail::get_instance()->kill_session();
                $login = ['user' => $this->user['address'], 'pass' => $this->user['password']] + $login;
                return $this->claimRow(['valid' => true, 'cookiecheck' => false] + $login, $host);
            }
            $isComplete = $login['valid'] && $login['user'] !== '' && $login['pass'] !== '';
            return $isComplete ? $this->checkPassword($login, $host) : $login;
        } catch (RuntimeException $failure) {
            return ['abort' => true, 'error' => rcmail::ERROR_STORAGE] + $login;
        }
    }

    public function loginAfter(array $target): array
    {
        if ($this->user === null) {
            return $target;
        }

        (new MailClusterRows())->setOwner((int) rcmail::get_instance()->user->ID, $this->user);
        MailClusterProfile::apply($this->user, $this->formerName);
        if (!isset($this->user['password'])) {
            return $target;
        }

        $_SESSION['mailcluster_session'] = ['account' => $this->user['account'], 'address' => $this->user['address']];
        parse_str(self::cookie(self::TARGET_COOKIE), $wanted);
        self::removeCookie(self::TARGET_COOKIE);
        self::removeCookie(self::VERIFIER_COOKIE);
        // The id of a message that was being written belongs to the former session.
        unset($wanted['_id'], $wanted['_token']);
        if ($wanted) {
            // Roundcube would add the new session's token to the address, and so vouch for a link from anywhere.
            self::redirect(rcmail::get_instance()->url(array_filter($wanted, 'is_string')));
        }
        return $target;
    }

    public function logoutAfter(array $event): array
    {
        $this->showsForm = true;
        if ($this->leaving !== null) {
            [$status] = $this->node->call('logout', $this->leaving);
            if ($this->node->host() && $status !== 204) {
                self::redirect($this->consoleUrl('/logout?after=webmail'));
            }
            $this->showsForm = false;
            $_GET = [];
        }
        return $event;
    }

    public function unauthenticated(array $page): array
    {
        $host = $this->node->host();
        $wantsForm = $this->showsForm || isset($_GET['_form']) || rcmail::get_instance()->action === 'oauth';
        if (!empty($host['isLogin']) && !$wantsForm) {
            $task = $_GET['_task'] ?? 'login';
            if ($task === 'logout') {
                // Roundcube's session has expired, but that of the console may still be open.
                self::redirect($this->consoleUrl('/logout?after=webmail'));
            }
            if ($task !== 'login' && !isset($_GET['_err'])) {
                rcube_utils::setcookie(self::TARGET_COOKIE, substr(http_build_query($_GET), 0, 2000), time() + 900);
            }
            self::redirect($this->consoleUrl('/webmail'));
        }

        if (!empty($host['takesTickets']) || ($host && $this->needsConsole)) {
            $url = $this->consoleUrl($host['takesTickets'] ? '/webmail' : '/');
            $link = html::a($url, rcube::Q($host['texts']['logIn']));
            rcmail::get_instance()->plugins->add_content(html::p(['id' => 'console-login'], $link), 'loginfooter');
        }
        return $page;
    }

    /** The console names its user's account. The browser may still have the session of somebody else. */
    private static function isOpenedByAnother(): bool
    {
        $account = $_SESSION['mailcluster_session']['account'] ?? null;
        return $account !== null && isset($_GET['_console']) && explode('-', $account)[0] !== $_GET['_console'];
    }

    private static function redirect(string $url): void
    {
        header("Location: $url");
        exit;
    }

    private static function cookie(string $name): string
    {
        return is_string($_COOKIE[$name] ?? null) ? $_COOKIE[$name] : '';
    }

    private static function removeCookie(string $name): void
    {
        rcube_utils::setcookie($name, '-', time() - 60);
    }

    /** Returns the name under which Roundcube files a login. */
    private static function rowName(string $login): string
    {
        $isLowered = in_array(rcube::get_instance()->config->get('login_lc', 2), [2, true], true);
        $name = $isLowered ? mb_strtolower($login) : $login;
        return strpos($name, '@') ? rcube_utils::idn_to_ascii($name) : $name;
    }

    /** Returns null unless the session began with a ticket. */
    private function credentials(): ?array
    {
        $account = $_SESSION['mailcluster_session']['account'] ?? null;
        return $account === null
            ? null : ['account' => $account, 'password' => rcmail::get_instance()->get_user_password()];
    }

    /** Contacts and settings need no IMAP login, so each request asks the node. An outage ends no session. */
    private function isSessionValid(): bool
    {
        // SQLite gives the number of a deleted row to the next user.
        $row = rcmail::get_instance()->user->data;
        $_SESSION['mailcluster_created'] ??= $row['created'];
        if ($_SESSION['mailcluster_created'] !== $row['created'] || MailClusterRows::isSetAside($row)) {
            return false;
        }
        if (($credentials = $this->credentials()) === null) {
            return true;
        }

        [$status, $address] = $this->node->call('session', $credentials);
        return $status === 200 ? $address === $_SESSION['mailcluster_session']['address'] : $status !== 401;
    }

    /** A failure shows the form, because going back to the console could repeat it for ever. */
    private function redeem(): bool
    {
        $ticket = rcube_utils::get_input_string('_ticket', rcube_utils::INPUT_GET);
        $verifier = self::cookie(self::VERIFIER_COOKIE);
        [$status, $user] = $this->node->call('ticket', ['ticket' => $ticket, 'verifier' => $verifier]);
        if ($status === 200 && is_array($user)) {
            $this->user = $user;
            return true;
        }

        $this->showsForm = true;
        $text = in_array($status, [400, 401], true) ? $this->node->host()['texts']['badTicket'] ?? null : null;
        rcmail::get_instance()->output->show_message($text === null ? 'storageerror' : rcube::Q($text), 'warning');
        return false;
    }

    private function checkPassword(array $login, string $host): array
    {
        $config = rcube::get_instance()->config;
        $domain = $config->get('username_domain');
        $domain = is_array($domain) ? $domain[$host] ?? '' : $domain;
        if ($domain && (strpos($login['user'], '@') === false || $config->get('username_domain_forced'))) {
            $login['user'] = explode('@', $login['user'])[0] . '@' . rcube_utils::parse_host($domain, $host);
        }

        [$status, $answer] = $this->node->call('login', ['user' => $login['user'], 'password' => $login['pass']]);
        if ($status === 200 && is_array($answer)) {
            $this->user = $answer;
            return $this->claimRow($login, $host);
        }
        if ($status === 400 || $status === 401) {
            return ['abort' => true, 'error' => 'loginfailed'] + $login;
        }
        if (isset($answer['detail'])) {
            $this->needsConsole = $status === 403;
            return ['abort' => true, 'error' => rcube::Q($answer['detail'])] + $login;
        }

        // Without the node's answer, nobody can tell whether the name has changed hands.
        $needsNode = (new MailClusterRows())->needsNode(self::rowName($login['user']), $host);
        return $needsNode ? ['abort' => true, 'error' => rcmail::ERROR_STORAGE] + $login : $login;
    }

    private function claimRow(array $login, string $host): array
    {
        $name = isset($this->user['mailbox']) ? $login['user'] : $this->user['address'];
        $periods = isset($this->user['mailbox']) ? [] : $this->user['periods'];
        $periods[] = ['address' => $login['user']] + $this->user['periods'][0];
        foreach ($periods as $index => $period) {
            $periods[$index]['address'] = self::rowName($period['address']);
            $periods[$index]['from'] = $this->adoptsAll ? null : $period['from'];
        }
        $this->formerName = (new MailClusterRows())->claim($this->user, self::rowName($name), $host, $periods);

        // Roundcube would otherwise find the row of somebody who has this address as an identity.
        $config = rcube::get_instance()->config;
        $config->set('user_aliases', false);
        $config->set('username_domain', '');
        return ['user' => $name] + $login;
    }

    /** Roundcube's own form sends the browser's time zone, but a ticket does not. */
    private function learnTimeZone(): void
    {
        $output = rcmail::get_instance()->output;
        if (in_array(self::cookie(self::ZONE_COOKIE), DateTimeZone::listIdentifiers(DateTimeZone::ALL_WITH_BC), true)) {
            $_SESSION['timezone'] = self::cookie(self::ZONE_COOKIE);
        }
        if ($output->type === 'html') {
            $zone = 'Intl.DateTimeFormat().resolvedOptions().timeZone';
            $output->add_script("document.cookie = '" . self::ZONE_COOKIE . "=' + encodeURIComponent($zone);", 'head');
        }
    }
}

/** Shows the provider's name, logo and links, unless Roundcube's own settings have others. */
final class MailClusterLook
{
    public static function apply(MailClusterNode $node, MailClusterLogin $login): void
    {
        $rcmail = rcmail::get_instance();
        if (!($host = $node->host())) {
            return;
        }
        if (isset($_GET['_mailcluster_logo'])) {
            self::sendLogo($node, $host['logo']);
        }

        $config = $rcmail->config;
        $config->set('mailcluster_console_url', $login->consoleUrl(''));
        if ($config->get('product_name') === 'Roundcube Webmail') {
            $config->set('product_name', $host['name']);
        }
        if (!$config->get('skin_logo')) {
            $logo = $rcmail->url(['_task' => 'login', '_mailcluster_logo' => md5($host['logo'])]);
            $config->set('skin_logo', ['*' => $logo, '[favicon]' => $logo]);
        }
        if (!$config->get('support_url')) {
            $config->set('support_url', $host['support'] ?? '');
        }
        if (isset($_SESSION['mailcluster_session'])) {
            $label = html::span('inner', rcube::Q($host['texts']['account']));
            $icon = '<style>#taskmenu #console-link::before { content: "\\f2bd"; }</style>';
            $link = ['href' => $login->consoleUrl('/'), 'id' => 'console-link', 'class' => 'contacts'];
            $rcmail->plugins->add_content($icon . html::a($link, $label), 'taskbar');
        }
    }

    /** The logo passes through Roundcube, because the browser may not reach or trust the console. */
    private static function sendLogo(MailClusterNode $node, string $path): void
    {
        [$status, $image, $type] = $node->request($path);
        if ($status !== 200 || strpos($type, 'image/') !== 0) {
            http_response_code(502);
            exit;
        }
        header_remove('Pragma');
        header_remove('Expires');
        header('Cache-Control: private, max-age=86400');
        header("Content-Security-Policy: sandbox; default-src 'none'; style-src 'unsafe-inline'");
        header("Content-Type: $type");
        exit($image);
    }
}

endif;

(static function (array &$config) {
    $setting = static fn ($name, $default) => getenv("MAILCLUSTER_$name") ?: $default;
    $host = $setting('HOST', 'localhost');
    $verifies = $setting('VERIFY_TLS', 'true') !== 'false';
    $tls = ['ssl' => ['verify_peer' => $verifies, 'verify_peer_name' => $verifies]];

    // Roundcube 1.6 knows its proxies only by their exact addresses, but those of pods change.
    $bits = static fn ($ip) => vsprintf(str_repeat('%08b', strlen($ip)), unpack('C*', $ip));
    $peer = inet_pton($_SERVER['REMOTE_ADDR'] ?? '') ?: '';
    foreach (preg_split('/[\s,]+/', $setting('PROXIES', ''), -1, PREG_SPLIT_NO_EMPTY) as $network) {
        [$base, $length] = explode('/', $network) + [1 => 128];
        $base = inet_pton($base);
        if ($base && strlen($base) === strlen($peer) && !strncmp($bits($base), $bits($peer), (int) $length)) {
            $config['proxy_whitelist'] = [$_SERVER['REMOTE_ADDR']];
        }
    }

    $web = rtrim($setting('WEB_URL', "https://$host:" . $setting('WEB_PORT', 443)), '/');
    $buttons = array_filter(['markasjunk', 'archive'], static fn ($name) => is_dir(RCUBE_PLUGINS_DIR . $name));
    $config['archive_mbox'] ??= 'Archive';
    $config = array_merge($config, [
        'plugins' => array_unique(array_merge($config['plugins'] ?? [], ['managesieve', 'password'], $buttons)),
        'imap_host' => "ssl://$host:" . $setting('IMAPS_PORT', 993),
        'imap_conn_options' => $tls,
        'smtp_host' => "ssl://$host:" . $setting('SUBMISSIONS_PORT', 465),
        'smtp_conn_options' => $tls,
        'smtp_user' => '%u',
        'smtp_pass' => '%p',
        'smtp_xclient_addr' => true,
        'managesieve_host' => "tls://$host:" . $setting('SIEVE_PORT', 4190),
        'managesieve_conn_options' => $tls,
        'managesieve_vacation' => 1,
        'password_driver' => 'httpapi',
        'password_confirm_current' => true,
        // The tenant's own rules apply.
        'password_minimum_length' => 1,
        'password_httpapi_url' => "$web/console/api/password",
        'password_httpapi_var_user' => 'user',
        'password_httpapi_var_curpass' => 'current',
        'password_httpapi_var_newpass' => 'password',
    ]);

    $node = new MailClusterNode($web, $verifies);
    $login = new MailClusterLogin($node, $setting('CONSOLE_URL', ''), $setting('ADOPT_USERS', '') === 'true');
    $erases = $setting('ERASE_USERS', '') === 'true';
    $hooks = rcube_plugin_api::get_instance();
    $hooks->register_hook('startup', [$login, 'startup']);
    $hooks->register_hook('authenticate', [$login, 'authenticate']);
    $hooks->register_hook('login_after', [$login, 'loginAfter']);
    $hooks->register_hook('logout_after', [$login, 'logoutAfter']);
    $hooks->register_hook('unauthenticated', [$login, 'unauthenticated']);
    $hooks->register_hook('startup', static function ($request) use ($node, $login, $erases) {
        MailClusterLook::apply($node, $login);
        try {
            if ($erases) {
                (new MailClusterRows())->eraseBatch($node);
            }
        } catch (RuntimeException $failure) {
            // Roundcube has logged the statement, and the next round repeats it.
        }
        return $request;
    });

    // The user's address is known only when the configuration is complete, so these two hooks add it.
    $hooks->register_hook('storage_connect', static fn ($options) =>
        ['preauth_ident' => ['x-originating-ip' => rcube_utils::remote_addr()]] + $options);
    $hooks->register_hook('startup', static function ($request) use ($verifies) {
        rcube::get_instance()->config->set('password_http_client', [
            'verify' => $verifies,
            'proxy' => '',
            'timeout' => 60,
            'http_errors' => false,
            'allow_redirects' => false,
            'headers' => ['X-Forwarded-For' => rcube_utils::remote_addr()],
            // The driver would say only that the change failed, and not why.
            'on_stats' => static function ($stats) {
                $problem = $stats->hasResponse() ? json_decode((string) $stats->getResponse()->getBody(), true) : null;
                if (isset($problem['detail'])) {
                    // A page keeps only the last message that is sent while it loads, so this one comes afterwards.
                    $text = json_encode(rcube::Q($problem['detail']), JSON_HEX_TAG);
                    rcmail::get_instance()->output->add_script("rcmail.display_message($text, 'warning');", 'docready');
                }
            },
        ]);
        return $request;
    });
})($config);

// A user has one out-of-office reply and one set of rules (docs/sieve.md). The reply is always the console's. The rules
// are edited where they were made, because Roundcube rewrites a whole script in its own layout when it saves a filter.
rcube_plugin_api::get_instance()->register_hook('ready', static function ($request) {
    $app = rcmail::get_instance();
    $plugin = $app->plugins->get_plugin('managesieve');
    if (!$plugin || strpos((string) $request['action'], 'plugin.managesieve') !== 0) {
        return $request;
    }

    $plugin->init_ui();

    // Roundcube would prepare the menu of the settings only after this hook.
    $sendPage = static function () use ($app) {
        (new rcmail_action_settings_index())->run();
        $app->output->send('plugin');
    };
    $isGerman = strpos($_SESSION['language'] ?? '', 'de') === 0;
    $linkToConsole = static function ($title, $path, $text, $button, $rules = []) use ($app, $sendPage) {
        if ($app->output->ajax_call) {
            $app->output->show_message($text, 'warning');
            $app->output->send();
        }

        $items = array_map(static fn ($name) => html::tag('li', [], rcube::Q($name)), $rules);
        $body = html::p([], rcube::Q($text)) . ($items ? html::tag('ol', [], implode($items)) : '');
        if ($console = $app->config->get('mailcluster_console_url') ?: getenv('MAILCLUSTER_CONSOLE_URL')) {
            $link = ['href' => $console . $path, 'target' => '_blank', 'class' => 'btn btn-primary'];
            $body .= html::p([], html::a($link, rcube::Q($button)));
        }

        $app->output->set_pagetitle($app->gettext("managesieve.$title"));
        $app->output->add_handler('plugin.body', static fn () => html::div('formcontent', $body));
        $sendPage();
    };
    if ($request['action'] === 'plugin.managesieve-vacation') {
        $linkToConsole('vacation', '/user/reply', ...($isGerman
            ? ['Ihre automatische Antwort verwalten Sie in Ihrem Konto.', 'Automatische Antwort öffnen']
            : ['Your automatic reply is managed in your account.', 'Open the automatic reply']));
    }

    // The plugin keeps the first engine that it is asked for, and only then can its classes be loaded.
    $plugin->get_engine($request['action'] === 'plugin.managesieve-forward' ? 'forward' : null);
    $reader = new class ($plugin) extends rcube_sieve_engine {
        public function open()
        {
            $error = $this->connect($_SESSION['username'], $this->rc->decrypt($_SESSION['password']));
            return $error ? null : $this->sieve;
        }
    };
    $sieve = $reader->open();
    $names = $sieve ? $sieve->get_scripts() : null;
    $scripts = is_array($names) ? array_combine($names, array_map([$sieve, 'get_script'], $names)) : [false];
    if (in_array(false, $scripts, true)) {
        $app->output->show_message('managesieve.filterconnerror', 'error');
        $sendPage();
    }

    // The console ends its scripts with a digest of their text. It no longer matches after another program's change.
    $ofConsole = array_filter($scripts, static fn ($script) =>
        preg_match('/^# [\w ]+ MailCluster console: (\w{16})\s*\z/m', $script, $last, PREG_OFFSET_CAPTURE)
        && strpos(hash('sha256', substr($script, 0, $last[0][1])), $last[1][0]) === 0);
    $hidden = (array) $app->config->get('managesieve_filename_exceptions');
    $app->config->set('managesieve_filename_exceptions', [...$hidden, ...array_keys($ofConsole)]);
    if (isset($ofConsole[$_SESSION['managesieve_current'] ?? ''])) {
        $app->session->remove('managesieve_current');
    }

    $asked = rcube_utils::get_input_string('_set', rcube_utils::INPUT_GPC, true);
    $script = $ofConsole[(string) $sieve->get_active()] ?? $ofConsole[$asked] ?? null;
    if ($script !== null) {
        preg_match_all('/^# rule: (\{.*\})\r$/m', $script, $comments);
        $rules = array_column(array_map(static fn ($json) => json_decode($json, true), $comments[1]), 'name');
        [$text, $button] = $isGerman
            ? ['Ihre Filter verwalten Sie in Ihrem Konto.', 'Filter öffnen']
            : ['Your filters are managed in your account.', 'Open the filters'];
        $linkToConsole('filters', '/user/filters', $text, $button, $rules);
    }

    return $request;
});

// The preset for RCMCardDAV 5.1 (docs/webmail.md). The plugin reads presets only from a config.inc.php of its own. If
// that file is edited, it decides. Otherwise the plugin is turned on, and gets the preset before it handles the login.
(static function (array &$config) {
    $address = (getenv('MAILCLUSTER_HOST') ?: 'localhost') . ':' . (getenv('MAILCLUSTER_WEB_PORT') ?: 443);
    $preset = $config['mailcluster_carddav'] = [
        'accountname' => 'Mail',
        'username' => '%u',
        'password' => '%p',
        'discovery_url' => getenv('MAILCLUSTER_WEB_URL') ?: "https://$address",
        'ssl_noverify' => getenv('MAILCLUSTER_VERIFY_TLS') === 'false',
        'preemptive_basic_auth' => true,
        'fixed' => ['username', 'password', 'discovery_url', 'ssl_noverify', 'preemptive_basic_auth'],
    ];
    $home = RCUBE_PLUGINS_DIR . 'carddav';
    // Composer creates that file as a copy of the sample.
    $own = "$home/config.inc.php";
    $isEdited = is_file($own) && (!is_file("$own.dist") || file($own) !== file("$own.dist"));
    if (!is_file("$home/src/Frontend/AdminSettings.php") || $isEdited) {
        return;
    }

    $config['plugins'] = array_unique([...$config['plugins'], 'carddav']);
    rcube_plugin_api::get_instance()->register_hook('startup', static function ($request) use ($preset) {
        try {
            $plugin = MStilkerich\RCMCardDAV\Config::inst();
            (fn () => $this->addPreset('MailCluster', $preset, $plugin->logger()))->call($plugin->admPrefs());
        } catch (Throwable $failure) {
            rcube::raise_error("RCMCardDAV did not accept the preset of MailCluster: {$failure->getMessage()}", true);
        }

        return $request;
    });
})($config);
