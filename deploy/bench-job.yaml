# One run of rookery bench on four pods, against a Helm release named rookery that has its admin address open.
# bench/README.md has the steps. IMAGE and START_AT are placeholders.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: rookery-bench
spec:
  # Each part writes its result here. Add a storageClassName if the default class lacks this mode.
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: rookery-bench
spec:
  completionMode: Indexed
  # To change the number of parts, change these two, --part, and the files of the merge.
  completions: 4
  parallelism: 4
  # A second attempt would miss the common start. The other parts go on, and the merge names the one that has failed.
  backoffLimitPerIndex: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: rookery-bench}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, fsGroup: 65532}
      affinity:
        # A generator should share its machine with neither a node nor another generator.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchExpressions:
                    - {key: app.kubernetes.io/name, operator: In, values: [rookery, rookery-bench]}
      containers:
        - name: bench
          image: IMAGE
          args:
            - bench
            - peak
            - --part=auto/4
            - --start-at=START_AT
            - --users=40000
            - --accounts=400000
            - --rate=500,1000,2000
            - --addr=rookery:8080
            # Every node, gateways included. The admin certificate must have these names.
            - --admin=https://rookery-0.rookery-peers:9090,https://rookery-1.rookery-peers:9090,https://rookery-2.rookery-peers:9090
            - --admin-token-file=/run/secrets/rookery/admin-token
            - --admin-ca=/run/secrets/rookery/ca.crt
            - --delete-users
            - --json=/results/$(INDEX).json
          env:
            - name: INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['batch.kubernetes.io/job-completion-index']"}
          resources:
            requests: {cpu: "1", memory: 2Gi}
          volumeMounts:
            - {name: results, mountPath: /results}
            - {name: admin, mountPath: /run/secrets/rookery, readOnly: true}
      volumes:
        - name: results
          persistentVolumeClaim: {claimName: rookery-bench}
        - name: admin
          secret: {secretName: rookery-bench, defaultMode: 0440}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: rookery-bench-merge
spec:
  # Resume this Job when all parts have ended.
  suspend: true
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, fsGroup: 65532}
      containers:
        - name: merge
          image: IMAGE
          workingDir: /results
          args: [bench, merge, 0.json, 1.json, 2.json, 3.json, --json=merged.json, --html=merged.html]
          volumeMounts:
            - {name: results, mountPath: /results}
      volumes:
        - name: results
          persistentVolumeClaim: {claimName: rookery-bench}
