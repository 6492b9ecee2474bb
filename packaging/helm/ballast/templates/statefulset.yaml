# SPDX-License-Identifier: Apache-2.0
{{- include "ballast.completeValues" . }}
{{- $name := include "ballast.name" . }}
{{- $storage := .Values.storage }}
{{- $volumes := include "ballast.volumes" . | fromJsonArray }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
  annotations:
    checksum/update: {{ include "ballast.updateChecksum" . | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # No pod is ready until all peers run.
  podManagementPolicy: Parallel
  # For images without the readiness gate, and for name caches that have a restarted pod's old address.
  minReadySeconds: 30
  updateStrategy:
    type: {{ .Values.updateStrategy }}
    {{- if eq .Values.updateStrategy "RollingUpdate" }}
    rollingUpdate: {partition: 0}  # the default, which helm can remove for OnDelete only if it has set it
    {{- end }}
  selector:
    matchLabels:
      {{- include "ballast.selector" . | nindent 6 }}
  template:
    {{- include "ballast.podTemplate" . | trim | nindent 4 }}
  {{- with ternary $volumes (rest $volumes) (empty $storage.existingClaim) }}
  volumeClaimTemplates:
    {{- range . }}
    {{- $kind := ternary $storage.metadata $storage (eq . "metadata") }}
    - metadata:
        name: {{ . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $kind.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $kind.size | quote }}
    {{- end }}
  {{- end }}
