# SPDX-License-Identifier: Apache-2.0
{{- include "ballast.completeValues" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ballast.name" . }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "ballast.selector" . | nindent 4 }}
  ports:
    - {name: s3, port: {{ .Values.service.port }}, targetPort: s3}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ballast.name" . }}-console
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
  {{- with .Values.console.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.console.service.type }}
  # The console explains why its pod is not ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "ballast.selector" . | nindent 4 }}
    # A login is valid on one pod, and ingress controllers ignore a Service's session affinity.
    statefulset.kubernetes.io/pod-name: {{ include "ballast.name" . }}-{{ .Values.console.pod }}
  ports:
    - {name: console, port: {{ .Values.console.service.port }}, targetPort: console}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ballast.name" . }}-nodes
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Pods become ready only after they have found each other by these names.
  publishNotReadyAddresses: true
  selector:
    {{- include "ballast.selector" . | nindent 4 }}
  ports:
    - {name: controller, port: 7400}
    - {name: master, port: 7401}
    - {name: chunks, port: 7402}
