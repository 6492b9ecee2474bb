{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.provision }}
# Not a ConfigMap, because it may hold secrets.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "ballast.name" . }}-provision
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
stringData:
  provision.json: |
    {{- include "ballast.provisionFile" . | nindent 4 }}
{{- end }}
