{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "hexkeep.metadata" (list . "") | nindent 2 }}
spec:
  # One, whatever the number of members: a partition may have only three replicas.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "hexkeep.selectorLabels" . | nindent 6 }}
{{- end }}
