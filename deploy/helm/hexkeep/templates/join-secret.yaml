{{- if and (include "hexkeep.joinSecret" .) (not .Values.joinToken.existingSecret) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "hexkeep.joinSecret" .) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "hexkeep.metadata" (list . "-join") | nindent 2 }}
data:
  token: {{ dig "data" "token" (randAlphaNum 48 | b64enc) $existing | quote }}
{{- end }}
