{{- $name := include "hexkeep.fullname" . }}
{{- $members := include "hexkeep.membersDomain" . }}
{{- range $port, $tls := .Values.tls }}
{{- if and $tls.enabled (not $tls.existingSecret) }}
{{- $ca := printf "%s-%s-ca" $name $port }}
{{- if not $tls.issuerRef }}
{{- /* Each port has its own CA, so that a client's certificate gives no access to the peer port. */}}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "hexkeep.metadata" (list $ (printf "-%s-self-signed" $port)) | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "hexkeep.metadata" (list $ (printf "-%s-ca" $port)) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $ca }}
  secretName: {{ $ca }}
  duration: 87600h
  # With the same key, certificates from before and after a renewal of the CA verify each other.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { kind: Issuer, name: {{ $name }}-{{ $port }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "hexkeep.metadata" (list $ (printf "-%s-ca" $port)) | nindent 2 }}
spec:
  ca: { secretName: {{ $ca }} }
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "hexkeep.metadata" (list $ (printf "-%s-tls" $port)) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $port }}-tls
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef:
    {{- $tls.issuerRef | default (dict "kind" "Issuer" "name" $ca) | toYaml | nindent 4 }}
  usages: [digital signature, server auth{{ if eq $port "peer" }}, client auth{{ end }}]
  commonName: {{ $name }}
  dnsNames:
    - {{ $name }}
    - {{ $members }}
    - '*.{{ $members }}'
    {{- if eq $port "client" }}
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
    - localhost
    {{- range $tls.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
