# It leads to the ready pods of a standby too, because the operator and the other cluster must reach them. A load balancer
# in front of both clusters checks /readyz?for=clients.
apiVersion: v1
kind: Service
metadata:
  {{- include "hexkeep.metadata" (list . "") | nindent 2 }}
    app.kubernetes.io/component: client
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "hexkeep.selectorLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "hexkeep.metadata" (list . "-members") | nindent 2 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  # Members must find each other before they are ready, and while they terminate.
  publishNotReadyAddresses: true
  selector:
    {{- include "hexkeep.selectorLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
