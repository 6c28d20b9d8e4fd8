{{/* Rejects the mistakes that the schema cannot express, or could not explain. */}}
{{- define "hexkeep.checks" -}}
{{- $name := include "hexkeep.fullname" . -}}
{{- /* Pods get a label of at most 63 characters that consists of this name and a hash. */ -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q must start with a letter and have at most 52 lower-case letters, digits and dashes: set fullnameOverride" $name) -}}
{{- end -}}

{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) -}}
{{- fail "auth.enabled needs auth.existingSecret, a Secret with the key \"password\"" -}}
{{- end -}}
{{- if and .Values.auth.existingSecret (not .Values.auth.enabled) -}}
{{- fail "auth.existingSecret has no effect without auth.enabled=true" -}}
{{- end -}}

{{- range $port, $tls := .Values.tls -}}
{{- range $key, $value := $tls -}}
{{- if and $value (not $tls.enabled) -}}
{{- fail (printf "tls.%s.%s has no effect without tls.%s.enabled=true" $port $key $port) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with .Values.tls.client -}}
{{- if and .existingSecret (or .issuerRef .extraDnsNames) -}}
{{- fail "tls.client.issuerRef and tls.client.extraDnsNames are for cert-manager, and conflict with tls.client.existingSecret" -}}
{{- end -}}
{{- if and .issuerRef (not .issuerRef.name) -}}
{{- fail "tls.client.issuerRef needs a name" -}}
{{- end -}}
{{- end -}}

{{- with .Values.backup -}}
{{- if and .enabled (eq (empty .s3.url) (empty .existingClaim)) -}}
{{- fail "backup.enabled needs exactly one of backup.s3.url and backup.existingClaim" -}}
{{- end -}}
{{- if and .enabled .s3.endpoint (not .s3.url) -}}
{{- fail "backup.s3.endpoint has no effect without backup.s3.url" -}}
{{- end -}}
{{- if and (not .enabled) (or .s3.url .existingClaim) -}}
{{- fail "no backup is written without backup.enabled=true: set it, or remove backup.s3.url and backup.existingClaim" -}}
{{- end -}}
{{- end -}}

{{- $exporter := .Values.recipeExporter | default dict -}}
{{- if $exporter.enabled -}}
{{- if and .Values.auth.enabled (not (or $exporter.loginSecret $exporter.certificateSecret)) -}}
{{- fail "with auth.enabled, the exporter needs recipeExporter.loginSecret or recipeExporter.certificateSecret" -}}
{{- end -}}
{{- if ne (empty $exporter.certificateSecret) (empty .Values.tls.client.requireCertificates) -}}
{{- fail "set recipeExporter.certificateSecret exactly if tls.client.requireCertificates is true" -}}
{{- end -}}
{{- end -}}

{{- if and .Values.networkPolicy.clients (not .Values.networkPolicy.enabled) -}}
{{- fail "networkPolicy.clients has no effect without networkPolicy.enabled=true" -}}
{{- end -}}

{{- range $key, $_ := include "hexkeep.selectorLabels" . | fromYaml -}}
{{- if hasKey ($.Values.podLabels | default dict) $key -}}
{{- fail (printf "podLabels must not contain %s, which selects the pods" $key) -}}
{{- end -}}
{{- end -}}

{{- $reserved := list "--config-file" "--initial-cluster" "--initial-cluster-state" "--bootstrap-expect" "--discovery-srv" -}}
{{- if ne .Values.zone.from "none" -}}
{{- $reserved = concat $reserved (list "--zone" "--zone-file") -}}
{{- end -}}
{{- range include "hexkeep.flags" . | fromYamlArray -}}
{{- $reserved = append $reserved (splitList "=" . | first) -}}
{{- end -}}
{{- range .Values.extraArgs -}}
{{- $flag := splitList "=" . | first -}}
{{- if has $flag $reserved -}}
{{- fail (printf "extraArgs must not contain %s, which conflicts with the flags that the chart sets" $flag) -}}
{{- end -}}
{{- if and (eq $flag "--force-new-cluster") (gt (int $.Values.replicas) 1) -}}
{{- fail "--force-new-cluster in extraArgs would make every member with data a cluster of its own: keep replicas as it is, and set recoverFrom to the name of one pod that has its data" -}}
{{- end -}}
{{- end -}}

{{- with .Values.recoverFrom -}}
{{- $pods := list -}}
{{- range until (int $.Values.replicas) -}}
{{- $pods = append $pods (printf "%s-%d" $name .) -}}
{{- end -}}
{{- if not (has . $pods) -}}
{{- fail (printf "recoverFrom must be one of the pods %s: do not lower replicas, which would stop the pod that has the data" (join ", " $pods)) -}}
{{- end -}}
{{- if $.Values.maintenance -}}
{{- fail "recoverFrom has no effect with maintenance=true" -}}
{{- end -}}
{{- end -}}

{{- /* Without lookup, the API server refuses the same change, because volume claim templates are immutable. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $former := dig "metadata" "annotations" "hexkeep/join-url" "" (first .spec.volumeClaimTemplates) -}}
{{- if and $former (ne $former (include "hexkeep.joinUrl" $)) -}}
{{- fail (printf "tls.peer.enabled and clusterDomain cannot be changed, because the members know each other under %s: restore a backup into a new release" $former) -}}
{{- end -}}
{{- end -}}
{{- end -}}
