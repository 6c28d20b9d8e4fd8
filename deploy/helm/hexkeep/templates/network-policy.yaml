{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "hexkeep.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "hexkeep.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2380 }]
      from:
        - podSelector:
            matchLabels:
              {{- include "hexkeep.selectorLabels" . | nindent 14 }}
    - ports: [{ port: 2379 }]
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
        {{- if ($.Values.recipeExporter | default dict).enabled }}
        - podSelector:
            matchLabels:
              {{- include "hexkeep.exporterLabels" $ | nindent 14 }}
        {{- end }}
      {{- end }}
    - ports: [{ port: 2381 }]
{{- end }}
