# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ballast.name" . }}
  labels:
    {{- include "ballast.labels" . | nindent 4 }}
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
