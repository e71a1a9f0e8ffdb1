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
