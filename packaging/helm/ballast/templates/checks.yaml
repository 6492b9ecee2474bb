{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* What values.schema.json cannot check or explain. It renders nothing. */ -}}
{{- include "ballast.completeValues" . }}
{{- $name := include "ballast.name" . }}
{{- $replicas := int .Values.replicas }}

{{- if eq $replicas 2 }}
{{- fail "replicas must be 1, or at least 3: two pods do not survive the loss of either one" }}
{{- end }}
{{- if and .Values.storage.existingClaim (gt $replicas 1) }}
{{- fail (printf "storage.existingClaim needs replicas=1; to grow, move its volume to the claim data-%s-0 (docs/operations/kubernetes.md)" $name) }}
{{- end }}
{{- if ge (int .Values.console.pod) $replicas }}
{{- fail "console.pod must be less than replicas" }}
{{- end }}
{{- if and .Values.storage.metadata.className (not .Values.storage.metadata.size) }}
{{- fail "storage.metadata.className needs storage.metadata.size" }}
{{- end }}
{{- range .Values.extraVolumes }}
{{- if has .name (include "ballast.volumes" $ | fromJsonArray) }}
{{- fail (printf "extraVolumes: the name %s is taken by storage" .name) }}
{{- end }}
{{- end }}
{{- range keys (include "ballast.labels" . | fromYaml) }}
{{- if hasKey $.Values.podLabels . }}
{{- fail (printf "podLabels: the chart sets %s" .) }}
{{- end }}
{{- end }}
{{- range $key, $ingress := dict "ingress" .Values.ingress "console.ingress" .Values.console.ingress }}
{{- if and $ingress.enabled (not $ingress.hosts) }}
{{- fail (printf "%s.hosts needs a host name" $key) }}
{{- end }}
{{- end }}
{{- range .Values.console.ingress.hosts }}
{{- if has . $.Values.ingress.hosts }}
{{- fail (printf "console.ingress.hosts: %s serves S3; the console needs a host name of its own" .) }}
{{- end }}
{{- end }}

{{- /* A removed node is locked out, so a ready pod still has data or a vote. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range untilStep $replicas (int .spec.replicas) 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $pod) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "replicas=%d would delete %s, which is still a node; first run: kubectl --namespace %s exec %s-0 -- ballast node remove %s" $replicas $pod $.Release.Namespace $name $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
