# Load generators for a test cluster, whether it comes from an overlay or from the chart. See docs/load-generators.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mailcluster
labels:
  - pairs:
      app.kubernetes.io/part-of: mailcluster
resources:
  - job.yaml
  - networkpolicy-generators.yaml
  - networkpolicy-nodes.yaml
images:
  - name: mailcluster
    newName: registry.example.net/mail/mailcluster
    newTag: 0.10.0
configMapGenerator:
  - name: mailcluster-load-scenario
    files:
      - scenario.json
# Copies the Job's completions to the two other places that need the number of generators.
replacements:
  - source: { kind: Job, fieldPath: spec.completions }
    targets:
      - select: { kind: Job }
        fieldPaths:
          - spec.parallelism
          - spec.template.spec.containers.[name=generator].env.[name=PARTS].value
