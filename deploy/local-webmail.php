<?php
// Roundcube's config.inc.php in the demo (local-webmail.sh). It takes the node's ports from its ready file.

$own = getenv('ROUNDCUBE_CONFIG_DIR');
$ready = getenv('DEMO_READY_FILE');
if (!is_file($ready)) {
    http_response_code(503);
    exit('The node is still starting. Reload this page in a moment.');
}

$listeners = json_decode(file_get_contents($ready), true)['listeners'];
foreach (['imaps', 'submissions', 'sieve', 'web'] as $name) {
    putenv('MAILCLUSTER_' . strtoupper($name) . '_PORT=' . substr(strrchr($listeners[$name][0], ':'), 1));
}

putenv('MAILCLUSTER_HOST=127.0.0.1');
putenv('MAILCLUSTER_VERIFY_TLS=false');
putenv("MAILCLUSTER_WEB_URL=http://{$listeners['web'][0]}");
putenv("MAILCLUSTER_CONSOLE_URL=http://{$listeners['web'][0]}/console");
$config = [
    'db_dsnw' => "sqlite:///$own/roundcube.db?mode=0600",
    'des_key' => trim(file_get_contents("$own/key")),
    'log_dir' => "$own/",
    'temp_dir' => "$own/",
    'enable_spellcheck' => false,
];
include __DIR__ . '/helm/mailcluster/files/roundcube.php';
