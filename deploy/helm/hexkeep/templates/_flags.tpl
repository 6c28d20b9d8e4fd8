{{/* The flags of kvd, without extraArgs. None depends on the number of replicas, so scaling restarts no pod. */}}
{{- define "hexkeep.flags" -}}
{{- $any := ternary "[::]" "0.0.0.0" (eq .Values.ipv6 true) -}}
{{- $host := printf "$(POD_NAME).%s" (include "hexkeep.membersDomain" .) -}}
{{- $client := include "hexkeep.clientScheme" . -}}
{{- $peer := include "hexkeep.peerScheme" . -}}
{{- $zoneFrom := include "hexkeep.zoneFrom" . -}}
- --name=$(POD_NAME)
- --data-dir=/data/store
- --listen-client-urls={{ $client }}://{{ $any }}:2379
- --advertise-client-urls={{ $client }}://{{ $host }}:2379
- --listen-peer-urls={{ $peer }}://{{ $any }}:2380
- --initial-advertise-peer-urls={{ $peer }}://{{ $host }}:2380
- --listen-metrics-urls=http://{{ $any }}:2381
- --join={{ include "hexkeep.joinUrl" . }}
- --cluster-size-file=/etc/hexkeep/cluster/size
- --leave-timeout={{ int .Values.leaveTimeoutSeconds }}s
{{- if include "hexkeep.joinSecret" . }}
- --join-token-file=/etc/hexkeep/join/token
{{- end }}
{{- if eq $zoneFrom "podLabel" }}
- --zone=$(POD_ZONE)
{{- else if eq $zoneFrom "node" }}
- --zone-file=/etc/hexkeep/zone/name
{{- end }}
{{- if .Values.tls.client.enabled }}
- --cert-file=/etc/hexkeep/client-tls/tls.crt
- --key-file=/etc/hexkeep/client-tls/tls.key
{{- if .Values.tls.client.requireCertificates }}
- --trusted-ca-file=/etc/hexkeep/client-tls/ca.crt
- --client-cert-auth
{{- end }}
{{- end }}
{{- if .Values.tls.peer.enabled }}
- --peer-cert-file=/etc/hexkeep/peer-tls/tls.crt
- --peer-key-file=/etc/hexkeep/peer-tls/tls.key
- --peer-trusted-ca-file=/etc/hexkeep/peer-tls/ca.crt
- --peer-client-cert-auth
{{- /* A pod's address changes with every restart, so no certificate can list it. */}}
- --peer-skip-client-san-verification
{{- if include "hexkeep.needsPeerName" . }}
- --peer-cert-allowed-hostname={{ include "hexkeep.membersDomain" . }}
{{- end }}
{{- end }}
{{- if .Values.auth.enabled }}
- --auth-root-password-file=/etc/hexkeep/root/password
{{- end }}
{{- if .Values.encryption.existingSecret }}
- --encryption-key-file=/etc/hexkeep/encryption/key
{{- end }}
{{- if .Values.encryption.plaintextCopies }}
- --plaintext-copies
{{- end }}
{{- with .Values.backup }}
{{- if .enabled }}
- {{ printf "--backup-target=%s" (.s3.url | default "/backup") | quote }}
- --backup-full-interval={{ .fullInterval }}
- --backup-retention={{ .retention }}
{{- with .s3.endpoint }}
- {{ printf "--backup-s3-endpoint=%s" . | quote }}
{{- end }}
{{- if .encryptionSecret }}
- --backup-encryption-key-file=/etc/hexkeep/backup-encryption/key
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
Not empty if the operator's peer certificate may have the clients' CA, and the operator has allowed no peer names. Only a
name then tells a member from a client. The certificate has that of the members' service, because pods join through it.
*/}}
{{- define "hexkeep.needsPeerName" -}}
{{- $isNeeded := and .Values.tls.peer.existingSecret .Values.tls.client.requireCertificates -}}
{{- range .Values.extraEnv -}}
{{- if hasPrefix "ETCD_PEER_CERT_ALLOWED_" (toString .name) }}{{ $isNeeded = false }}{{ end -}}
{{- end -}}
{{- range .Values.extraArgs -}}
{{- if hasPrefix "--peer-cert-allowed-" . }}{{ $isNeeded = false }}{{ end -}}
{{- end -}}
{{- if $isNeeded }}true{{ end -}}
{{- end -}}

{{/*
Not empty if the chart sets --compact-before-quota. It does so with a variable, because an image of 0.5.0 would not start
with the flag. With --reuse-values, a release of an earlier chart has no compactBeforeQuota, which counts as auto.
*/}}
{{- define "hexkeep.compactsBeforeQuota" -}}
{{- $retention := toString (.Values.historyRetention | default "") -}}
{{- $choice := toString .Values.compactBeforeQuota -}}
{{- range .Values.extraEnv -}}
{{- if eq (toString .name) "ETCD_AUTO_COMPACTION_RETENTION" }}{{ $retention = toString .value }}{{ end -}}
{{- if eq (toString .name) "ETCD_COMPACT_BEFORE_QUOTA" }}{{ $choice = "false" }}{{ end -}}
{{- end -}}
{{- range .Values.extraArgs -}}
{{- if hasPrefix "--auto-compaction-retention=" . }}{{ $retention = trimPrefix "--auto-compaction-retention=" . }}{{ end -}}
{{- if hasPrefix "--compact-before-quota" . }}{{ $choice = "false" }}{{ end -}}
{{- end -}}
{{- if or (eq $choice "true") (and (ne $choice "false") (not (regexMatch "^(0+[a-z]*)*$" $retention))) }}true{{ end -}}
{{- end -}}
