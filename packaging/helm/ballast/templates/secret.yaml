{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "ballast.name" . }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
stringData:
  cluster-secret: {{ required "set existingSecret or clusterSecret" .Values.clusterSecret | quote }}
  access-key: {{ .Values.accessKey | quote }}
  secret-key: {{ required "set existingSecret or secretKey" .Values.secretKey | quote }}
{{- end }}
