<?php
// Roundcube's settings for MailCluster, with filters and password change (docs/clients.md). Compose and the chart mount
// this file. Elsewhere, include it at the end of config.inc.php. It reads MAILCLUSTER_* variables from the environment.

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

    $config = array_merge($config, [
        'plugins' => array_unique(array_merge($config['plugins'] ?? [], ['managesieve', 'password'])),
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
        'password_httpapi_url' => "https://$host:" . $setting('WEB_PORT', 443) . '/console/api/password',
        'password_httpapi_var_user' => 'user',
        'password_httpapi_var_curpass' => 'current',
        'password_httpapi_var_newpass' => 'password',
    ]);

    // The user's address is known only when the configuration is complete, so these two hooks add it.
    $hooks = rcube_plugin_api::get_instance();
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
// it has one, that file decides. Otherwise the plugin is turned on, and gets the preset before it handles the login.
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
    if (!is_file("$home/src/Frontend/AdminSettings.php") || is_file("$home/config.inc.php")) {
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
