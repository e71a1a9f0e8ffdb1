apiVersion: v2
name: mailcluster
description: "Mail, filters and calendars for many tenants, as a cluster on PostgreSQL"
type: application
# Both are the version of the program (Directory.Build.props).
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.27.0-0"
