{{- /* With --reuse-values, a release of an earlier chart has no recipeExporter. */ -}}
{{- $exporter := .Values.recipeExporter | default dict -}}
{{- if $exporter.enabled -}}
{{- /* The members' labels would make this pod an endpoint of their services, and give it access to the peer port. */ -}}
{{- $labels := include "hexkeep.exporterLabels" . -}}
{{- $name := include "hexkeep.fullname" . -}}
{{- $endpoints := list -}}
{{- range until (int .Values.replicas) -}}
{{- $endpoints = append $endpoints (printf "%s://%s-%d.%s:2379" (include "hexkeep.clientScheme" $) $name . (include "hexkeep.membersDomain" $)) -}}
{{- end -}}
{{- $secrets := dict -}}
{{- with get (include "hexkeep.secrets" . | fromYaml) "client-tls" -}}
{{- $_ := set $secrets "client-tls" (dict "name" .name "keys" (list "ca.crt")) -}}
{{- end -}}
{{- with $exporter.certificateSecret -}}
{{- $_ := set $secrets "certificate" (dict "name" . "keys" (list "tls.crt" "tls.key")) -}}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hexkeep.metadata" (list . "-recipes") | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $labels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {{- include "hexkeep.podSecurityContext" . | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: exporter
          image: {{ include "hexkeep.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [kvctl, recipe, export]
          args:
            - --endpoints={{ join "," $endpoints }}
            - --listen-metrics-url=http://{{ ternary "[::]" "0.0.0.0" (eq .Values.ipv6 true) }}:2383
            {{- if .Values.tls.client.enabled }}
            - --cacert=/etc/hexkeep/client-tls/ca.crt
            {{- end }}
            {{- if $exporter.certificateSecret }}
            - --cert=/etc/hexkeep/certificate/tls.crt
            - --key=/etc/hexkeep/certificate/tls.key
            {{- end }}
            - --
            {{- range $exporter.prefixes }}
            - {{ quote . }}
            {{- end }}
          {{- with $exporter.loginSecret }}
          env:
            - name: KVCTL_USER
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: username } }
            - name: KVCTL_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: password } }
          {{- end }}
          ports:
            - { name: metrics, containerPort: 2383 }
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml ($exporter.resources | default dict) | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            {{- range $volume, $_ := $secrets }}
            - { name: {{ $volume }}, mountPath: /etc/hexkeep/{{ $volume }}, readOnly: true }
            {{- end }}
      volumes:
        {{- include "hexkeep.secretVolumes" $secrets | trim | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "hexkeep.metadata" (list . "-recipes") | nindent 2 }}
    app.kubernetes.io/component: recipes
spec:
  clusterIP: None
  # An exporter that keeps crashing must stay a target, or HexkeepRecipeExporterDown would not fire.
  publishNotReadyAddresses: true
  selector:
    {{- $labels | nindent 4 }}
  ports:
    - { name: metrics, port: 2383, targetPort: metrics }
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "hexkeep.metadata" (list . "-recipes") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "hexkeep.selectorLabels" . | nindent 6 }}
      app.kubernetes.io/component: recipes
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        # The rules take a job with "hexkeep" in its name for a cluster. They are case-sensitive.
        - action: replace
          targetLabel: job
          replacement: {{ printf "recipes/%s/%s" .Release.Namespace $name | replace "hexkeep" "Hexkeep" }}
{{- end }}
{{- end }}
