# SPDX-License-Identifier: Apache-2.0
{{- include "ballast.completeValues" . }}
{{- $name := include "ballast.name" . }}
{{- $peers := list }}
{{- range until (max 3 .Values.replicas | int) }}
{{- $peers = append $peers (printf "%s-%d%s" $name . (include "ballast.addressSuffix" $)) }}
{{- end }}
{{- /* The volumes of pods that no longer exist may hold the cluster. */}}
{{- $alone := and .Values.bootstrapAlone (eq (int .Values.replicas) 1) }}
{{- range ternary (list 1 2) list $alone }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .) }}
{{- if eq (dig "status" "phase" "" $claim) "Bound" }}
{{- $alone = false }}
{{- end }}
{{- end }}
# Every start of a container reads these. They are not in the pods' template, because scaling must restart no pod,
# and a rolling update does not advance while the cluster has no leader.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-cluster
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
data:
  BALLASTD_PEERS: {{ join "," $peers | quote }}
  {{- if not $alone }}
  BALLASTD_BOOTSTRAP_ALONE: "false"  # also with --no-hooks
  {{- end }}
  BALLASTD_RECOVER_ONCE: {{ quote .Values.recover }}
  BALLASTD_REJOIN: {{ toJson .Values.rejoin | trimAll "[]" | quote }}
  {{- $rules := list }}
  {{- range .Values.serviceAccountAccess.rules }}
  {{- $rules = append $rules (printf "%s/%s=%s" .namespace .name (join "," .policies)) }}
  {{- end }}
  # An outdated pod that restarts must not restore old rules. Only pods with a token pass these to ballastd.
  SERVICE_ACCOUNT_RULES: {{ join ";" $rules | quote }}
  SERVICE_ACCOUNT_AUDIENCE: {{ quote .Values.serviceAccountAccess.audience }}
---
# A hook, so that a rollback to one pod does not again allow that pod to create a store.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-bootstrap
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  BALLASTD_BOOTSTRAP_ALONE: {{ quote $alone }}
