# Keeps large message bodies in an S3 bucket (docs/object-storage.md). To use this file, add these lines to .env:
#
#   COMPOSE_FILE=docker-compose.yml:deploy/compose/object-storage.yml
#   MAILCLUSTER_S3_ENDPOINT=https://s3.example.net
#   MAILCLUSTER_S3_BUCKET=mail
#   MAILCLUSTER_S3_REGION=us-east-1
#
# Put the access key into deploy/compose/secrets/s3_credentials, as docs/compose.md describes.
x-node: &node
  environment:
    MailCluster__Store__Objects__Endpoint: ${MAILCLUSTER_S3_ENDPOINT:?Set it in .env to the URL of the S3 server}
    MailCluster__Store__Objects__Bucket: ${MAILCLUSTER_S3_BUCKET:?Set it in .env to the name of the bucket}
    MailCluster__Store__Objects__Region: ${MAILCLUSTER_S3_REGION:-us-east-1}
    MailCluster__Store__Objects__CredentialsFile: /run/secrets/s3_credentials
    # An object is deleted this long after its last message. It must be longer than you keep database backups.
    MailCluster__Store__Objects__BackupRetention: ${MAILCLUSTER_BACKUP_RETENTION:-35.00:00:00}
  secrets:
    - s3_credentials

services:
  node1: *node
  node2: *node
  node3: *node
  job: *node

secrets:
  s3_credentials:
    file: ./deploy/compose/secrets/s3_credentials
