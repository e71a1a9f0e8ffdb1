# Rules for prometheus-adapter (use them as its chart's values or in its configuration). They serve the metric on which
# k8s/base/horizontalpodautoscaler.yaml scales, summed over protocols for each pod.
rules:
  default: false
  custom:
    - seriesQuery: mailcluster_edge_connections{namespace!="",pod!=""}
      resources:
        overrides:
          namespace: { resource: namespace }
          pod: { resource: pod }
      name:
        matches: ^mailcluster_edge_connections$
        as: mailcluster_edge_connections
      metricsQuery: sum(<<.Series>>{<<.LabelMatchers>>}) by (<<.GroupBy>>)
