{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- /* A pod's name is its node name, which has at most 48 characters. */ -}}
{{- define "ballast.name" -}}
{{- ternary .Release.Name (printf "%s-ballast" .Release.Name) (contains "ballast" .Release.Name) | trunc 44 | trimSuffix "-" -}}
{{- end -}}

{{- define "ballast.selector" -}}
app.kubernetes.io/name: ballast
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "ballast.labels" -}}
{{ include "ballast.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{- /* What follows a pod's name in its cluster address. */ -}}
{{- define "ballast.addressSuffix" -}}
.{{ include "ballast.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:7400
{{- end -}}

{{- define "ballast.affinityTerm" -}}
topologyKey: {{ .Values.topologyKey }}
labelSelector:
  matchLabels:
    {{- include "ballast.selector" . | nindent 4 }}
{{- end -}}
