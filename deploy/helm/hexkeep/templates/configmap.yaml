apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "hexkeep.metadata" (list . "") | nindent 2 }}
data:
  # Running members read this file, and remove those whose ordinal is not below it.
  size: {{ int .Values.replicas | quote }}
  # Pods of an earlier revision may still need the script after zone.from has changed.
  node-zone.mjs: |
    {{- .Files.Get "files/node-zone.mjs" | nindent 4 }}
