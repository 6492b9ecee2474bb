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

{{- /* HTTPS if extraEnv gives ballastd a certificate. */ -}}
{{- define "ballast.scheme" -}}
{{- $scheme := "HTTP" -}}
{{- range .Values.extraEnv -}}
{{- if and (eq .name "BALLASTD_TLS_CERTIFICATE") (or .value .valueFrom) -}}
{{- $scheme = "HTTPS" -}}
{{- end -}}
{{- end -}}
{{- $scheme -}}
{{- end -}}

{{- /* Empty if existingSecret cannot be read: it does not exist yet, or helm has no connection to the cluster. */ -}}
{{- define "ballast.secretChecksum" -}}
{{- if not .Values.existingSecret -}}
{{- list .Values.clusterSecret .Values.accessKey .Values.secretKey | toJson | sha256sum -}}
{{- else -}}
{{- with (lookup "v1" "Secret" .Release.Namespace .Values.existingSecret).data -}}
{{- list (get . "cluster-secret" | b64dec) (get . "access-key" | b64dec) (get . "secret-key" | b64dec) | toJson | sha256sum -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The volumes of a pod by name, as JSON. Each is mounted on /NAME. */ -}}
{{- define "ballast.volumes" -}}
{{- $names := list "data" -}}
{{- range untilStep 2 (add1 .Values.storage.volumes | int) 1 -}}
{{- $names = append $names (printf "data%d" .) -}}
{{- end -}}
{{- toJson (ternary $names (append $names "metadata") (empty .Values.storage.metadata.size)) -}}
{{- end -}}

{{- define "ballast.podSecurityContext" -}}
{{- $context := dict "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- if ne (toString .Values.userId) "platform" -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" }}{{ $_ := set $context . (int64 $.Values.userId) }}{{ end -}}
{{- end -}}
{{- $_ := set $context "runAsNonRoot" (ne (toString .Values.userId) "0") -}}
{{- include "ballast.replaceFields" (list $context .Values.podSecurityContext) -}}
{{- end -}}

{{- define "ballast.containerSecurityContext" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "ballast.replaceFields" (list $context .Values.containerSecurityContext) -}}
{{- end -}}

{{- /* The first dictionary with the fields of the second, as JSON. */ -}}
{{- define "ballast.replaceFields" -}}
{{- $result := first . -}}
{{- range $key, $value := last . }}{{ $_ := set $result $key $value }}{{ end -}}
{{- toJson $result -}}
{{- end -}}

{{- /* Empty without an Ingress for S3. */ -}}
{{- define "ballast.publicUrl" -}}
{{- $url := "" -}}
{{- range .Values.ingress.hosts -}}
{{- if and $.Values.ingress.enabled (not $url) (not (hasPrefix "*" .)) -}}
{{- $url = printf "%s://%s" (ternary "http" "https" (empty $.Values.ingress.tls)) . -}}
{{- end -}}
{{- end -}}
{{- $url -}}
{{- end -}}

{{- /* Takes a pod. Empty if it is missing, stopping or not ready. */ -}}
{{- define "ballast.isReady" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) -}}
{{- range dig "status" "conditions" list . -}}
{{- if and (eq .type "Ready") (eq .status "True") }}yes{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Takes a quantity of bytes. Rounds down. */ -}}
{{- define "ballast.mebibytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) -}}
{{- $factors := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 -}}
{{- $factor := 1 -}}
{{- range list "Ki" "Mi" "Gi" "Ti" "Pi" "Ei" }}{{ $factor = mul $factor 1024 }}{{ $_ := set $factors . $factor }}{{ end -}}
{{- divf (mulf (trimSuffix $unit (toString .)) (get $factors $unit)) 1048576 | int64 -}}
{{- end -}}
