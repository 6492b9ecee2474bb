{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- include "ballast.completeValues" . }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Values.serviceAccount.name | default (include "ballast.name" .) | quote }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
{{- end }}
