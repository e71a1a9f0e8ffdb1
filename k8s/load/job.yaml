# Each pod plays one part of scenario.json. deploy/kubernetes/collect-load.sh fetches and merges their results.
apiVersion: batch/v1
kind: Job
metadata:
  name: mailcluster-load
spec:
  completionMode: Indexed
  # The number of generators. kustomization.yaml copies it to parallelism and PARTS.
  completions: 2
  parallelism: 2
  # A part that started again would send its load after the others.
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mailcluster-load
      annotations:
        kubectl.kubernetes.io/default-container: generator
        # The results exist only in the pod until they are collected.
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      # Service links would add MAILCLUSTER_* variables for the mailcluster-* services to the environment.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      # A generator should not take CPU time from the nodes that it measures.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: mailcluster
      containers:
        - name: generator
          image: mailcluster:0.10.0
          imagePullPolicy: IfNotPresent
          args:
            - load
            - /scenario/scenario.json
            - --part=$(PART)
            - --parts=$(PARTS)
            - --start-at=$(START_AT)
            - --token-file=/run/load/token
            - --ledger=/results/part-$(PART).ledger
            - --result=/results/part-$(PART).json
          env:
            - name: PART
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['batch.kubernetes.io/job-completion-index']
            - name: PARTS
              value: "2"
            - name: START_AT
              valueFrom:
                secretKeyRef:
                  name: mailcluster-load
                  key: start-at
          resources:
            requests:
              cpu: "1"
              memory: 256Mi
            # There is no CPU limit, because throttling would count as the server's latency.
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - { name: scenario, mountPath: /scenario, readOnly: true }
            - { name: token, mountPath: /run/load, readOnly: true }
            - { name: results, mountPath: /results }
            - { name: tmp, mountPath: /tmp }
        # Files can be copied only from a running container. This one stays for a day, also if the generator crashes.
        # The merge runs in it.
        - name: results
          image: mailcluster:0.10.0
          imagePullPolicy: IfNotPresent
          command: ["sh", "-c", "trap 'exit 0' TERM; sleep 86400 & wait"]
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - { name: token, mountPath: /run/load, readOnly: true }
            - { name: results, mountPath: /results }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: scenario
          configMap:
            name: mailcluster-load-scenario
        - name: token
          secret:
            secretName: mailcluster-load
            defaultMode: 0440
            items:
              - key: token
                path: token
        - name: results
          emptyDir: {}
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
