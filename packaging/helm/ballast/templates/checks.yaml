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
{{- if has ".." (splitList "/" .Values.storage.subPath) }}
{{- fail "storage.subPath must not contain .." }}
{{- end }}
{{- $port := int .Values.metrics.port }}
{{- if and .Values.metrics.enabled (has $port (concat (list 9000 9001) (untilStep 7400 (add 7402 .Values.storage.volumes | int) 1))) }}
{{- fail (printf "metrics.port: ballastd already uses %d" $port) }}
{{- end }}
{{- with ((.Values.resources).limits).memory }}
{{- if lt (include "ballast.mebibytes" . | int) 256 }}
{{- fail (printf "resources.limits.memory must be at least 256Mi, not %v" .) }}
{{- end }}
{{- end }}
{{- /* An upgrade cannot correct a size. */ -}}
{{- range $key, $size := dict "storage.size" .Values.storage.size "storage.metadata.size" .Values.storage.metadata.size }}
{{- if and $.Release.IsInstall $size (lt (include "ballast.mebibytes" $size | int) 1) }}
{{- fail (printf "%s: %v is less than 1Mi; use a unit such as Gi" $key $size) }}
{{- end }}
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

{{- /* Unless its removal is complete, a pod with a volume may have data or a vote, even while it is down. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range untilStep $replicas (int .spec.replicas) 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s" $pod) }}
{{- $needed := eq (dig "status" "phase" "" $claim) "Bound" }}
{{- range dig "status" "containerStatuses" list (lookup "v1" "Pod" $.Release.Namespace $pod) }}
{{- $log := dig "state" "terminated" "message" (dig "lastState" "terminated" "message" "" .) . }}
{{- if and (eq .name "ballastd") (not .started) (contains "ballastd.removal_complete" $log) }}
{{- $needed = false }}
{{- end }}
{{- end }}
{{- if $needed }}
{{- fail (printf "replicas=%d would delete %s, which may still hold data. Run 'ballast machine remove %s' in another pod, and wait until it has exited. If 'ballast machine list' does not show it and 'ballast fsck' finds nothing missing, run 'kubectl scale statefulset/%s --replicas=%d' first" $replicas $pod $pod $name $replicas) }}
{{- end }}
{{- end }}

{{- $inUse := dict }}
{{- range dig "spec" "template" "spec" "containers" list . }}
{{- if eq .name "ballastd" }}
{{- range .volumeMounts }}
{{- if eq .name "data" }}{{ $inUse = dict "subPath" (get . "subPath") "existingClaim" "" }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- range dig "spec" "template" "spec" "volumes" list . }}
{{- if eq .name "data" }}{{ $_ := set $inUse "existingClaim" (dig "persistentVolumeClaim" "claimName" "" .) }}{{ end }}
{{- end }}
{{- range $key, $value := $inUse }}
{{- if ne $value (get $.Values.storage $key) }}
{{- fail (printf "storage.%s must remain %q, or the pods would start without their data. To use other data, uninstall first; that keeps the claims" $key $value) }}
{{- end }}
{{- end }}

{{- /* A rolling update goes from the last pod down, and ignores the state of those that it has yet to reach. */ -}}
{{- $changes := ne (dig "metadata" "annotations" "checksum/update" "" .) (include "ballast.updateChecksum" $) }}
{{- if and $changes (eq $.Values.updateStrategy "RollingUpdate") }}
{{- $down := "" }}
{{- range until (min $replicas .spec.replicas | int) }}
{{- $pod := printf "%s-%d" $name . }}
{{- if not (include "ballast.isReady" (lookup "v1" "Pod" $.Release.Namespace $pod)) }}
{{- $down = $pod }}
{{- else if $down }}
{{- fail (printf "this upgrade would stop %s while %s is not ready. Wait for that pod, or set updateStrategy=OnDelete and replace the pods yourself (docs/operations/kubernetes.md)" $pod $down) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
