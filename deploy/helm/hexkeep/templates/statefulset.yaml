{{- include "hexkeep.checks" . -}}
{{- $name := include "hexkeep.fullname" . -}}
{{- $zoneFrom := include "hexkeep.zoneFrom" . -}}
{{- $secrets := include "hexkeep.secrets" . | fromYaml -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "hexkeep.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-members
  # No member is ready without a quorum, so pods must not wait for each other to start.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a pod that is deleted before its turn can return with the former template.
    rollingUpdate: { partition: 0 }
  selector:
    matchLabels:
      {{- include "hexkeep.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "hexkeep.selectorLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        {{- merge (dict "kubectl.kubernetes.io/default-container" "kvd") (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      # A service named "etcd" would otherwise add ETCD_* variables, which kvd reads as flags.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ ternary 1 (add (int .Values.leaveTimeoutSeconds) 30) (eq .Values.maintenance true) }}
      securityContext:
        {{- include "hexkeep.podSecurityContext" . | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- $selector := dict "matchLabels" (include "hexkeep.selectorLabels" . | fromYaml) }}
      {{- $affinity := deepCopy (.Values.affinity | default dict) }}
      {{- if ne .Values.spread.nodes "none" }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
      {{- $isRequired := eq .Values.spread.nodes "required" }}
      {{- $kind := printf "%sDuringSchedulingIgnoredDuringExecution" .Values.spread.nodes }}
      {{- $anti := $affinity.podAntiAffinity | default dict }}
      {{- $terms := append (get $anti $kind | default list) (ternary $term (dict "weight" 100 "podAffinityTerm" $term) $isRequired) }}
      {{- $_ := set $affinity "podAntiAffinity" (set $anti $kind $terms) }}
      {{- end }}
      {{- with $affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if ne .Values.spread.zones "none" }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.zone.label | quote }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq .Values.spread.zones "required") }}
          labelSelector:
            {{- toYaml $selector | nindent 12 }}
      {{- end }}
      {{- if eq $zoneFrom "node" }}
      initContainers:
        - name: zone
          image: {{ include "hexkeep.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [node, /etc/hexkeep/cluster/node-zone.mjs]
          args: ['$(NODE_NAME)', {{ quote .Values.zone.label }}, /etc/hexkeep/account, /etc/hexkeep/zone/name]
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: NODE_EXTRA_CA_CERTS
              value: /etc/hexkeep/account/ca.crt
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - { name: cluster, mountPath: /etc/hexkeep/cluster, readOnly: true }
            - { name: account, mountPath: /etc/hexkeep/account, readOnly: true }
            - { name: zone, mountPath: /etc/hexkeep/zone }
      {{- end }}
      containers:
        - name: kvd
          image: {{ include "hexkeep.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if .Values.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          {{- with .Values.recoverFrom }}
          # All pods share this template, but only one may get the flag.
          command:
            - sh
            - -c
            - 'if [ "$POD_NAME" = {{ . }} ]; then set -- "$@" --force-new-cluster; fi; exec kvd "$@"'
            - kvd
          {{- else }}
          command: [kvd]
          {{- end }}
          args:
            {{- include "hexkeep.flags" . | nindent 12 }}
            {{- if and .Values.historyRetention (not (include "hexkeep.hasOwnCompaction" .)) }}
            - --auto-compaction-retention={{ .Values.historyRetention }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          # Converting a large data directory can take an hour.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          # A restart does not restore a quorum, so liveness must not depend on one.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # A rollout waits for this until the restarted member is warm. minReadySeconds would not do that, because
          # Kubernetes has long ignored it for parallel pods. Release 0.5.0 ignores the parameter.
          readinessProbe:
            httpGet: { path: '/readyz?for=restart', port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- if eq $zoneFrom "podLabel" }}
            - name: POD_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ .Values.zone.label }}']" } }
            {{- end }}
            {{- if .Values.tls.client.enabled }}
            # For kvctl in "kubectl exec".
            - name: KVCTL_ENDPOINTS
              value: https://$(POD_NAME).{{ include "hexkeep.membersDomain" . }}:2379
            - name: KVCTL_CACERT
              value: /etc/hexkeep/client-tls/ca.crt
            {{- end }}
            {{- if include "hexkeep.compactsBeforeQuota" . }}
            - name: ETCD_COMPACT_BEFORE_QUOTA
              value: 'true'
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if and .Values.backup.enabled .Values.backup.s3.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote .Values.backup.s3.existingSecret }} }
          {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: cluster, mountPath: /etc/hexkeep/cluster, readOnly: true }
            {{- if eq $zoneFrom "node" }}
            - { name: zone, mountPath: /etc/hexkeep/zone, readOnly: true }
            {{- end }}
            {{- range $volume, $_ := $secrets }}
            - { name: {{ $volume }}, mountPath: /etc/hexkeep/{{ $volume }}, readOnly: true }
            {{- end }}
            {{- if .Values.backup.existingClaim }}
            - { name: backup, mountPath: /backup }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: cluster
          configMap: { name: {{ $name }} }
        {{- if eq $zoneFrom "node" }}
        - name: zone
          emptyDir: {}
        # Only the init container gets credentials for the API server.
        - name: account
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
        {{- include "hexkeep.secretVolumes" $secrets | trim | nindent 8 }}
        {{- with .Values.backup.existingClaim }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ quote . }} }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations:
          # This template is immutable, so the API server refuses an upgrade that would change the members' peer URLs.
          hexkeep/join-url: {{ include "hexkeep.joinUrl" . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
