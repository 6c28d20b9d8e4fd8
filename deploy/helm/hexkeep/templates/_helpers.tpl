{{- define "hexkeep.fullname" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-hexkeep" .Release.Name) (contains "hexkeep" .Release.Name)) -}}
{{- end -}}

{{- define "hexkeep.selectorLabels" -}}
app.kubernetes.io/name: hexkeep
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "hexkeep.exporterLabels" -}}
app.kubernetes.io/name: hexkeep-recipes
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "hexkeep.labels" -}}
{{ include "hexkeep.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | quote }}
{{- end -}}

{{/* The name, namespace and labels of an object. Takes the root context and the suffix of the name. */}}
{{- define "hexkeep.metadata" -}}
{{- $root := index . 0 -}}
name: {{ include "hexkeep.fullname" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "hexkeep.labels" $root | nindent 2 }}
{{- end -}}

{{- define "hexkeep.image" -}}
{{- with .Values.image -}}
{{- .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The name of the headless service. It resolves to all pods, and each pod has a name below it. */}}
{{- define "hexkeep.membersDomain" -}}
{{ include "hexkeep.fullname" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "hexkeep.clientScheme" -}}
{{ ternary "https" "http" .Values.tls.client.enabled }}
{{- end -}}

{{- define "hexkeep.peerScheme" -}}
{{ ternary "https" "http" .Values.tls.peer.enabled }}
{{- end -}}

{{- define "hexkeep.joinUrl" -}}
{{ include "hexkeep.peerScheme" . }}://{{ include "hexkeep.membersDomain" . }}:2380
{{- end -}}

{{/* Empty if peer certificates replace the token. */}}
{{- define "hexkeep.joinSecret" -}}
{{- if .Values.joinToken.existingSecret -}}
{{ .Values.joinToken.existingSecret }}
{{- else if not .Values.tls.peer.enabled -}}
{{ include "hexkeep.fullname" . }}-join
{{- end -}}
{{- end -}}

{{/* podLabel, node or none. Kubernetes copies only the standard label to pods, and only from 1.35 on. */}}
{{- define "hexkeep.zoneFrom" -}}
{{- if ne .Values.zone.from "auto" -}}
{{ .Values.zone.from }}
{{- else if and (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version) (eq .Values.zone.label "topology.kubernetes.io/zone") -}}
podLabel
{{- else -}}
node
{{- end -}}
{{- end -}}

{{/* The Secrets that are mounted at /etc/hexkeep/NAME, as a map from NAME to the Secret and the keys that it must have. */}}
{{- define "hexkeep.secrets" -}}
{{- $name := include "hexkeep.fullname" . -}}
{{- with include "hexkeep.joinSecret" . }}
join: { name: {{ quote . }}, keys: [token] }
{{- end }}
{{- range $port, $tls := .Values.tls }}
{{- if $tls.enabled }}
{{ $port }}-tls: { name: {{ $tls.existingSecret | default (printf "%s-%s-tls" $name $port) | quote }}, keys: [tls.crt, tls.key, ca.crt] }
{{- end }}
{{- end }}
{{- if .Values.auth.enabled }}
root: { name: {{ quote .Values.auth.existingSecret }}, keys: [password] }
{{- end }}
{{- with .Values.encryption.existingSecret }}
encryption: { name: {{ quote . }}, keys: [key] }
{{- end }}
{{- if and .Values.backup.enabled .Values.backup.encryptionSecret }}
backup-encryption: { name: {{ quote .Values.backup.encryptionSecret }}, keys: [key] }
{{- end }}
{{- end -}}

{{/* The volumes for a map like that of hexkeep.secrets. */}}
{{- define "hexkeep.secretVolumes" -}}
{{- range $volume, $secret := . }}
- name: {{ $volume }}
  secret:
    secretName: {{ quote $secret.name }}
    # 0440: the files belong to root and to fsGroup.
    defaultMode: 288
    items:
      {{- range $secret.keys }}
      - { key: {{ . }}, path: {{ . }} }
      {{- end }}
{{- end }}
{{- end -}}

{{/* Not empty if extraArgs or extraEnv configure compaction. The flag of historyRetention would override a variable. */}}
{{- define "hexkeep.hasOwnCompaction" -}}
{{- range .Values.extraArgs }}{{ if hasPrefix "--auto-compaction-" . }}true{{ end }}{{ end -}}
{{- range .Values.extraEnv }}{{ if hasPrefix "ETCD_AUTO_COMPACTION_" (toString .name) }}true{{ end }}{{ end -}}
{{- end -}}

{{/* OpenShift assigns the user and the groups from the namespace's range, and rejects pods that name others. */}}
{{- define "hexkeep.podSecurityContext" -}}
{{- $context := deepCopy (.Values.podSecurityContext | default dict) -}}
{{- $choice := toString .Values.openshift -}}
{{- if or (eq $choice "true") (and (ne $choice "false") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
{{- range $key := list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if eq (toString (get $context $key)) "1000" }}{{ $_ := unset $context $key }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}
